notes:
- "added: Service default/my-filter-svc1"
statuses:
  GRPCRoute default/grpc-filter-1: []
