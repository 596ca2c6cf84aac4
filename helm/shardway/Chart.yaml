apiVersion: v2
name: shardway
description: A multi-tenant operator and proxy for the Kubernetes Gateway API. All Gateways share a pool of proxies.
type: application
version: 0.3.0
appVersion: 0.3.0
# The operator is compiled against the API of Kubernetes 1.33 and can write each of its fields; an older API server would drop or reject
# some, for example the topology hints of EndpointSlices for nodes. Tested with 1.36.
kubeVersion: ">=1.33.0-0"
keywords: [gateway-api, gateway, ingress, proxy, load-balancer, multi-tenancy]
annotations:
  artifacthub.io/category: networking
  artifacthub.io/license: Apache-2.0
  artifacthub.io/operator: "true"
  artifacthub.io/prerelease: "true"
dependencies:
  # In charts/crds; nothing is downloaded.
  - name: crds
    version: 0.0.0
    condition: crds.enabled
