notes:
- "added: Service default/example-svc"
statuses:
  HTTPRoute default/http-filter-rewrite: []
