statuses:
  HTTPRoute default/store: []
