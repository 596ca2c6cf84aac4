notes:
- "added: Service default/foo-v1"
- "added: Service default/foo-v2"
statuses:
  GRPCRoute default/foo-route: []
