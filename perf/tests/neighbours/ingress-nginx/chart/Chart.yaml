apiVersion: v2
name: ingress-nginx
description: A stand-in for tests, with the names and labels of the chart of ingress-nginx
version: 0.0.0
