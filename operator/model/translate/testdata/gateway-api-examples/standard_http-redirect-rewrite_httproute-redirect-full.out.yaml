statuses:
  HTTPRoute default/http-filter-redirect: []
