apiVersion: v2
name: rialto
description: A secure cluster of Rialto, a peer-to-peer order book, with HTTPS gateways
type: application
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.30.0-0"
