apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: clusters.postgresql.cnpg.io}
spec:
  group: postgresql.cnpg.io
  names: {kind: Cluster, listKind: ClusterList, plural: clusters, singular: cluster}
  scope: Namespaced
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties:
              instances: {type: integer}
              imageName: {type: string}
              imagePullSecrets: {type: array, items: {type: object, properties: {name: {type: string}}}}
              priorityClassName: {type: string}
              enableSuperuserAccess: {type: boolean}
              enablePDB: {type: boolean}
              smartShutdownTimeout: {type: integer}
              storage: {type: object, properties: {size: {type: string}, storageClass: {type: string}}}
              resources:
                type: object
                properties:
                  requests: {type: object, additionalProperties: {type: string}}
                  limits: {type: object, additionalProperties: {type: string}}
              bootstrap:
                type: object
                properties:
                  initdb:
                    type: object
                    properties:
                      database: {type: string}
                      owner: {type: string}
                      encoding: {type: string}
                      localeCollate: {type: string}
                      localeCType: {type: string}
              certificates:
                type: object
                properties:
                  serverCASecret: {type: string}
                  serverTLSSecret: {type: string}
                  clientCASecret: {type: string}
                  replicationTLSSecret: {type: string}
              postgresql:
                type: object
                properties:
                  parameters: {type: object, additionalProperties: {type: string}}
                  pg_hba: {type: array, items: {type: string}}
          status:
            type: object
            properties:
              phase: {type: string}
              phaseReason: {type: string}
