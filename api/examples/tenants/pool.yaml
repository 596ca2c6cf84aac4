# Only for `shardway up --shards 3`. In a cluster, the chart creates the pool: --set sharedAddress.sharded=true
apiVersion: shardway.dev/v1alpha1
kind: ShardPool
metadata:
  name: default
  namespace: shardway-system
spec:
  shards: 3
  sharedAddress: {sharded: true}
