// Creates Vendure's schema and settings, or serves its APIs on a port. The driver uses the PG* variables.
const vendure = require('@vendure/core')

const [action, port] = process.argv.slice(2)

const config = {
  apiOptions: { hostname: '127.0.0.1', port: Number(port ?? 0) },
  authOptions: {
    tokenMethod: ['bearer', 'cookie'],
    superadminCredentials: { identifier: 'admin', password: process.env.API_TOKEN },
  },
  dbConnectionOptions: { type: 'postgres', synchronize: action === 'create', poolSize: 20 },
  paymentOptions: { paymentMethodHandlers: [vendure.dummyPaymentHandler] },
  logger: new vendure.DefaultLogger({ level: vendure.LogLevel.Error }),
}

const initialData = {
  defaultLanguage: 'en',
  defaultZone: 'Europe',
  countries: [
    { name: 'Germany', code: 'DE', zone: 'Europe' },
    { name: 'France', code: 'FR', zone: 'Europe' },
  ],
  taxRates: [{ name: 'Standard', percentage: 20 }],
  shippingMethods: [{ name: 'Parcel', price: 500 }],
  paymentMethods: [
    {
      name: 'Card',
      handler: { code: vendure.dummyPaymentHandler.code, arguments: [{ name: 'automaticSettle', value: 'true' }] },
    },
  ],
  collections: [],
}

async function create() {
  const app = await vendure.bootstrap(config)
  await app.get(vendure.Populator).populateInitialData(initialData)
  await app.close()
}

async function serve() {
  const app = await vendure.bootstrap(config)

  // Otherwise each change of a product queues a job, and no worker runs.
  app.get(vendure.CollectionService).setApplyAllFiltersOnProductUpdates(false)
}

if (action === 'create') {
  create()
} else {
  serve()
}
