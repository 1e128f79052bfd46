# Three Redynamo nodes on one machine; see doc/start/containers.md.
# Ports 7101 to 7103 are for programs written for one Redis, 7001 to 7003 for sharded data.
# Needs the image of Containerfile, and secrets.conf beside this file.
name: redynamo

x-node: &node
  image: redynamo
  restart: unless-stopped
  stop_grace_period: 5m
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  secrets: [secrets.conf]
  healthcheck:
    # The image has no HTTP client, so bash asks for /ready.
    test:
      - CMD
      - bash
      - -c
      - >-
        exec 3<>/dev/tcp/127.0.0.1/9121 &&
        printf 'GET /ready HTTP/1.0\r\n\r\n' >&3 &&
        grep -qx ready <&3
    interval: 2s
    timeout: 2s
    start_period: 10m

# Each node announces the name of its service. By that name the others recognize it
# when it comes back with another address and an empty volume.
services:
  node1:
    <<: *node
    command: >-
      --include /run/secrets/secrets.conf --metrics-port 9121
      --standalone-port 7101
      --seed node1:16379 node2:16379 node3:16379 --cluster-announce-hostname node1
    ports: ["127.0.0.1:7101:7101", "127.0.0.1:7001:6379"]
    volumes: ["node1:/var/lib/redynamo"]
  node2:
    <<: *node
    command: >-
      --include /run/secrets/secrets.conf --metrics-port 9121
      --standalone-port 7101
      --seed node1:16379 node2:16379 node3:16379 --cluster-announce-hostname node2
    ports: ["127.0.0.1:7102:7101", "127.0.0.1:7002:6379"]
    volumes: ["node2:/var/lib/redynamo"]
  node3:
    <<: *node
    command: >-
      --include /run/secrets/secrets.conf --metrics-port 9121
      --standalone-port 7101
      --seed node1:16379 node2:16379 node3:16379 --cluster-announce-hostname node3
    ports: ["127.0.0.1:7103:7101", "127.0.0.1:7003:6379"]
    volumes: ["node3:/var/lib/redynamo"]

volumes:
  node1:
  node2:
  node3:

secrets:
  secrets.conf:
    file: ./secrets.conf
