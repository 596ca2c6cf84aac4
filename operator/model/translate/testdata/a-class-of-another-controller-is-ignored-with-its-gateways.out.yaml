statuses:
  HTTPRoute team-a/app: []
