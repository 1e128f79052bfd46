apiVersion: v2
name: redynamo
description: A replicated database that speaks the Redis protocol
type: application
version: 0.11.0
appVersion: 0.11.0
kubeVersion: ">=1.30.0-0"
