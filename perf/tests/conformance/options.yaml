# Options of the suite for `cargo xtask conformance`. The suite reads the supported features from the status of the GatewayClass.
gatewayClassName: shardway
conformanceProfiles:
- GATEWAY-HTTP
- GATEWAY-GRPC
- GATEWAY-TLS
- GATEWAY-TCP
- GATEWAY-UDP
# The usable address is in the range of the test cluster's load balancers. The unusable one is reserved for documentation.
usableNetworkAddresses:
- type: IPAddress
  value: 10.98.0.250
unusableNetworkAddresses:
- type: IPAddress
  value: 192.0.2.1
implementation:
  organization: shardway
  project: shardway
  url: https://shardway.dev
  contact:
  - https://shardway.dev
