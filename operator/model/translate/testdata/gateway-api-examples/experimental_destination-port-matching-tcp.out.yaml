notes:
- "added: Service default/my-service"
statuses:
  TCPRoute default/destination-port-matching-example: []
