-- About 580,000 rows: 5,000 products, 10,000 customers and a year of 40,000 orders. The tables are empty, so the IDs
-- follow the order of insertion.
INSERT INTO session (type, token, expires, invalidated, "authenticationStrategy", "apiType", "activeChannelId",
                     "userId")
VALUES ('AuthenticatedSession', 'release-suite', now() + interval '10 years', false, 'native', 'admin', 1, 1);

-- The catalog. Each product has an image and three variants.
INSERT INTO asset (type, "mimeType", width, height, "fileSize", source, preview)
SELECT 'IMAGE', 'image/jpeg', 1600, 1200, 90000 + n * 7, 'source/' || n || '.jpg', 'preview/' || n || '.jpg'
FROM generate_series(1, 5000) n;

INSERT INTO asset_translation ("languageCode", name, "baseId") SELECT 'en', id || '.jpg', id FROM asset;
INSERT INTO asset_channels_channel SELECT id, 1 FROM asset;

INSERT INTO product ("createdAt", "featuredAssetId")
SELECT now() - (10000 - id) * interval '2 hours', id FROM asset ORDER BY id;

INSERT INTO product_translation ("createdAt", "languageCode", name, slug, description, "baseId")
SELECT "createdAt", 'en', 'Product ' || id, 'product-' || id, repeat(md5(id::text) || ' ', 8), id FROM product;

INSERT INTO product_channels_channel SELECT id, 1 FROM product;
INSERT INTO product_asset ("assetId", position, "productId") SELECT id, 0, id FROM product;

INSERT INTO product_variant ("createdAt", sku, "taxCategoryId", "productId")
SELECT "createdAt", 'SKU-' || id || '-' || size, 1, id FROM product, unnest('{S,M,L}'::text[]) size ORDER BY id;

INSERT INTO product_variant_translation ("createdAt", "languageCode", name, "baseId")
SELECT "createdAt", 'en', 'Product ' || "productId" || ' ' || right(sku, 1), id FROM product_variant;

INSERT INTO product_variant_price ("createdAt", "currencyCode", "channelId", price, "variantId")
SELECT "createdAt", 'USD', 1, 500 + id % 90 * 100, id FROM product_variant;

INSERT INTO product_variant_channels_channel SELECT id, 1 FROM product_variant;

INSERT INTO stock_level ("createdAt", "stockOnHand", "stockAllocated", "productVariantId", "stockLocationId")
SELECT "createdAt", 5000 + id % 500, 0, id, 1 FROM product_variant;

-- The customers. Their password is "customer", and its hash has the lowest cost.
INSERT INTO "user" ("createdAt", identifier, verified, "lastLogin")
SELECT now() - (20000 - n) * interval '1 hour', 'customer' || n || '@example.org', true, now() - n * interval '1 minute'
FROM generate_series(1, 10000) n;

INSERT INTO authentication_method ("createdAt", type, identifier, "passwordHash", "userId")
SELECT "createdAt", 'NativeAuthenticationMethod', identifier,
       '$2b$04$eGYvNfLqxUrSkYjMZ4.U/.QXVDMzPsDK2n7PBoRou4KUfhIdJih36', id
FROM "user" WHERE id > 1;

INSERT INTO user_roles_role SELECT id, 2 FROM "user" WHERE id > 1;

INSERT INTO customer ("createdAt", "firstName", "lastName", "phoneNumber", "emailAddress", "userId")
SELECT "createdAt", 'First ' || id % 400, 'Last ' || id, CASE WHEN id % 3 = 0 THEN '+49 30 ' || id END, identifier, id
FROM "user" WHERE id > 1 ORDER BY id;

INSERT INTO customer_channels_channel SELECT id, 1 FROM customer;

INSERT INTO address ("createdAt", "fullName", "streetLine1", city, "postalCode", "defaultShippingAddress",
                     "customerId", "countryId")
SELECT "createdAt", "firstName" || ' ' || "lastName", 'Main Street ' || id % 200, 'City ' || id % 50, 10000 + id, true,
       id, 1 + id % 2
FROM customer ORDER BY id;

-- The orders. Every tenth is an abandoned cart without a customer.
INSERT INTO "order" ("createdAt", "updatedAt", code, state, active, "orderPlacedAt", "couponCodes", "shippingAddress",
                     "billingAddress", "currencyCode", "customerId", "taxZoneId", "subTotal", "subTotalWithTax")
SELECT created, created + interval '10 minutes', upper(left(md5(n::text), 16)),
       CASE WHEN is_cart THEN 'AddingItems' WHEN n % 50 = 1 THEN 'Cancelled' ELSE 'PaymentSettled' END, is_cart,
       CASE WHEN NOT is_cart THEN created + interval '10 minutes' END, '',
       json_build_object('streetLine1', 'Main Street ' || n % 200, 'countryCode', 'DE'), '{}', 'USD',
       CASE WHEN NOT is_cart THEN 1 + n % 9973 END, 1, 0, 0
FROM generate_series(1, 40000) n,
LATERAL (SELECT now() - (40001 - n) * interval '13 minutes', n % 10 = 0) facts (created, is_cart);

INSERT INTO order_channels_channel SELECT id, 1 FROM "order";

INSERT INTO shipping_line ("createdAt", "listPriceIncludesTax", adjustments, "taxLines", "shippingMethodId",
                           "listPrice", "orderId")
SELECT "createdAt", false, '[]', '[]', 1, 500, id FROM "order" WHERE NOT active ORDER BY id;

INSERT INTO order_line ("createdAt", quantity, "orderPlacedQuantity", "listPriceIncludesTax", adjustments, "taxLines",
                        "sellerChannelId", "shippingLineId", "productVariantId", "taxCategoryId", "initialListPrice",
                        "listPrice", "featuredAssetId", "orderId")
SELECT o."createdAt", n, CASE WHEN active THEN 0 ELSE n END, false, '[]',
       '[{"description":"Standard Europe","taxRate":20}]', 1, shipping_line.id, "variantId", 1, price, price,
       ("variantId" + 2) / 3, o.id
FROM "order" o
CROSS JOIN generate_series(1, 2) n
JOIN product_variant_price ON "variantId" = 1 + (o.id * 7 + n * 4001) % 15000
LEFT JOIN shipping_line ON shipping_line."orderId" = o.id
ORDER BY o.id;

UPDATE "order" SET "subTotal" = total, "subTotalWithTax" = total * 1.2,
                   shipping = CASE WHEN active THEN 0 ELSE 500 END,
                   "shippingWithTax" = CASE WHEN active THEN 0 ELSE 500 END
FROM (SELECT "orderId", sum(quantity * "listPrice") AS total FROM order_line GROUP BY 1) lines
WHERE "orderId" = id;

INSERT INTO payment ("createdAt", method, state, "transactionId", metadata, amount, "orderId")
SELECT "orderPlacedAt", 'card', CASE state WHEN 'Cancelled' THEN 'Cancelled' ELSE 'Settled' END, left(md5(code), 11),
       '{}', "subTotalWithTax" + "shippingWithTax", id
FROM "order" WHERE NOT active ORDER BY id;

INSERT INTO stock_movement ("createdAt", type, discriminator, quantity, "stockLocationId", "productVariantId",
                            "orderLineId")
SELECT "createdAt", 'ALLOCATION', 'Allocation', quantity, 1, "productVariantId", id
FROM order_line WHERE "orderPlacedQuantity" > 0 ORDER BY id;

INSERT INTO history_entry ("createdAt", type, discriminator, "isPublic", data, "orderId")
SELECT "createdAt", 'ORDER_STATE_TRANSITION', 'OrderHistoryEntry', true, change, id
FROM "order", unnest(ARRAY['{"from":"Created","to":"AddingItems"}',
                           json_build_object('from', 'ArrangingPayment', 'to', state)::text]) change
WHERE NOT active ORDER BY id;

INSERT INTO history_entry ("createdAt", type, discriminator, "isPublic", data, "customerId")
SELECT "createdAt", 'CUSTOMER_REGISTERED', 'CustomerHistoryEntry', false, '{"strategy":"native"}', id FROM customer;

INSERT INTO session ("createdAt", type, token, expires, invalidated, "activeOrderId", "activeChannelId")
SELECT "createdAt", 'AnonymousSession', encode(sha256(code::bytea), 'hex'), "createdAt" + interval '1 year', false,
       CASE WHEN active THEN id END, 1
FROM "order" WHERE id % 2 = 0 ORDER BY id;
