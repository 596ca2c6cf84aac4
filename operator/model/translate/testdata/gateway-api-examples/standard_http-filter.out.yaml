notes:
- "added: Service default/my-filter-svc1"
statuses:
  HTTPRoute default/http-filter-1: []
