apiVersion: v2
name: foreshadow
description: Runs beside a PostgreSQL primary, answers SQL about its past and its future, and builds servers in its expected state.
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.29.0-0" # native sidecars
keywords: [postgresql, forecast, time-travel, capacity]
annotations:
  artifacthub.io/license: Apache-2.0
  artifacthub.io/category: database
