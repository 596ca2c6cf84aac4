notes:
- "added: Service default/foo-v1"
- "added: Service default/foo-v2"
statuses:
  HTTPRoute default/foo-route: []
