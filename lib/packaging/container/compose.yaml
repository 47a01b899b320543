# lambdainvoked beside ministack. Copy this file into your project, and run `docker compose up`. See man/guide/containers.md.
#
# The two containers share one network interface, so each service has the same address for the other, for the functions and for
# your machine. A presigned S3 URL therefore works in your browser.
services:
  ministack:
    # The image has ministack==1.5.33, and the guard of `lambdainvoke dev`, which keeps other sites' web pages away from it.
    image: lambdainvoke
    pull_policy: never
    entrypoint: [tini, -s, --, /usr/local/ministack/bin/python, -m, lambdainvoke_dev.guarded_ministack]
    working_dir: /
    environment:
      PYTHONPATH: /usr/local/bin/lambdainvoke-dev
      BIND_HOST: 0.0.0.0
      GATEWAY_PORT: "4566"
      IOT_MTLS_ENABLED: "0" # this server and the next have their own ports, which the guard does not cover
      SFTP_ENABLED: "0"
      LAMBDAINVOKE_EMULATOR_NAMES: ministack # the host names that other containers use, separated by spaces
    # Keep 127.0.0.1 in each line. Without it, anyone on your network can run code in these containers and change your project.
    ports:
      - 127.0.0.1:9001:9001 # the Lambda API, function URLs and the web console
      - 127.0.0.1:3000-3004:3000-3004 # one port for each API of the template
      - 127.0.0.1:4566:4566 # ministack
      - 127.0.0.1:9229:9229 # --debug for Node.js
      - 127.0.0.1:5678:5678 # --debug for Python
    healthcheck:
      test: [CMD, python3, -c, "import urllib.request; urllib.request.urlopen('http://127.0.0.1:4566/_ministack/ready')"]
      interval: 2s
      retries: 30

  lambda:
    image: lambdainvoke
    pull_policy: never # you build it from the Containerfile
    network_mode: service:ministack
    depends_on:
      ministack: {condition: service_healthy}
    volumes:
      - .:/project
    stop_grace_period: 20s # longer than --stop-time
    command:
      - --template=.
      - --admin
      - --poll=500
      - --emulator=http://127.0.0.1:4566
      - --emulator-callback=http://127.0.0.1:9001 # where ministack reaches the server, to invoke functions
