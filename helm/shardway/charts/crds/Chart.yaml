apiVersion: v2
name: crds
description: The CRDs of Shardway. They are in a subchart, so that the value crds.enabled can omit them.
type: application
version: 0.0.0
