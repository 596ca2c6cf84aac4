statuses:
  HTTPRoute foo/foo: []
