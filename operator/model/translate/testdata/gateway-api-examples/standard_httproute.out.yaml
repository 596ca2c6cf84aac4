notes:
- "added: Service default/my-service-1"
- "added: Service default/my-service-2"
- "added: Service default/my-service-3"
statuses:
  HTTPRoute default/my-app: []
