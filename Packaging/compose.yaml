# A secure cluster of three nodes on one machine. Load the image, and make a secret that only its user can read:
#
#   docker load --input rialto-*.oci.tar
#   openssl rand -hex 32 | sudo install -D --owner 65532 --mode 400 /dev/stdin secrets/cluster-secret
#   echo RIALTO_SECRETS=./secrets >>.env
#   docker compose up --wait
#   docker compose exec n1 rialto status --cluster
#
# Clients on this machine reach the nodes at the ports 7001 to 7003. For HTTPS at port 8443, install tls/cert.pem and
# tls/cert.key like the secret, and run `docker compose --profile https up --wait`. The profile `fix` serves FIX at port
# 9878, over TLS with the same two files.
name: rialto

# Folders, not Compose's `secrets`: those mount single files, and a container never sees a file that replaces one.
x-folders:
  - &secrets
    type: bind
    # Without a default, Compose stops before it replaces the nodes of 0.3.0 by nodes that have no secret.
    source: >-
      ${RIALTO_SECRETS:?move cluster-secret into a folder ./secrets, and any cert.pem and cert.key into ./tls. Then add
      the line RIALTO_SECRETS=./secrets to the file .env}
    target: /run/secrets
    read_only: true
    bind: {create_host_path: false}
  - &tls {type: bind, source: ./tls, target: /run/tls, read_only: true, bind: {create_host_path: false}}

x-container: &container
  image: ${RIALTO_IMAGE:-localhost/rialto:0.8.0}
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: [no-new-privileges]

x-node: &node
  <<: *container
  command: [node]
  environment:
    RIALTO_DATA: /var/lib/rialto/node
    RIALTO_PEER: n1,n2,n3
    RIALTO_EXPECT: "3"
    RIALTO_CLUSTER_SECRET: /run/secrets/cluster-secret
  healthcheck:
    # Not `status`, which also fails while another node is down.
    test: [CMD, rialto, instrument, list]
    interval: 5s
    start_period: 30s

services:
  n1:
    <<: *node
    hostname: n1
    ports: ["127.0.0.1:7001:7001"]
    volumes: [*secrets, "n1:/var/lib/rialto"]
  n2:
    <<: *node
    hostname: n2
    ports: ["127.0.0.1:7002:7001"]
    volumes: [*secrets, "n2:/var/lib/rialto"]
  n3:
    <<: *node
    hostname: n3
    ports: ["127.0.0.1:7003:7001"]
    volumes: [*secrets, "n3:/var/lib/rialto"]
  gateway: &gateway
    <<: *container
    profiles: [https]
    command: [gateway, --http, "0.0.0.0:8443"]
    environment:
      RIALTO_TO: n1:7001,n2:7001,n3:7001
      RIALTO_CLUSTER_SECRET: /run/secrets/cluster-secret
      RIALTO_TLS_CERT: /run/tls/cert.pem
      RIALTO_TLS_KEY: /run/tls/cert.key
    volumes: [*secrets, *tls]
    ports: ["127.0.0.1:8443:8443"]
  fix:
    <<: *gateway
    profiles: [fix]
    command: [gateway, --fix, "0.0.0.0:9878"]
    ports: ["127.0.0.1:9878:9878"]

volumes:
  n1:
  n2:
  n3:
