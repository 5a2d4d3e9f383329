# One node, its data in a volume, with Prometheus and Grafana beside it:
#
#   docker compose -f contrib/compose/compose.yml up -d
#
# The image is made by contrib/image/Containerfile. Clients of this machine connect to
# localhost:9092, containers of the same network to kafka:19092. Grafana shows the
# dashboard at http://localhost:3000, to everybody on this machine without a password.
# It needs Docker Compose 2.23.1 or newer (configs with content).
services:
  kafka:
    image: barnabas
    build:
      context: ../..
      dockerfile: contrib/image/Containerfile
    command:
      - server
      - --auto-format
      - --default-log-dir=/data
      - --override=listeners=OUTSIDE://:9092,INSIDE://:19092,CONTROLLER://127.0.0.1:9093
      - --override=advertised.listeners=OUTSIDE://localhost:9092,INSIDE://kafka:19092
      - --override=listener.security.protocol.map=OUTSIDE:PLAINTEXT,INSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT
      - --override=inter.broker.listener.name=INSIDE
      - --override=barnabas.admin.listener=0.0.0.0:9095
      - --memory=512M
    ports: ["127.0.0.1:9092:9092"]
    volumes: ["kafka-data:/data"]
    healthcheck: {test: [CMD, /barnabas, health], interval: 2s, timeout: 10s, start_period: 10m}
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    mem_limit: 768m
    stop_grace_period: 1m
    restart: unless-stopped

  prometheus:
    image: docker.io/prom/prometheus
    configs:
      - {source: prometheus, target: /etc/prometheus/prometheus.yml}
    volumes: ["../prometheus/alerts.yml:/etc/prometheus/alerts.yml:ro"]

  grafana:
    image: docker.io/grafana/grafana
    ports: ["127.0.0.1:3000:3000"]
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/barnabas.json
    configs:
      - {source: datasource, target: /etc/grafana/provisioning/datasources/prometheus.yml}
      - {source: dashboards, target: /etc/grafana/provisioning/dashboards/barnabas.yml}
    volumes: ["../grafana/barnabas.json:/etc/grafana/dashboards/barnabas.json:ro"]

configs:
  prometheus:
    content: |
      rule_files: [alerts.yml]
      scrape_configs:
        - job_name: kafka
          static_configs: [{targets: ["kafka:9095"]}]
  datasource:
    content: |
      apiVersion: 1
      datasources:
        - {name: Prometheus, type: prometheus, url: "http://prometheus:9090", isDefault: true}
  dashboards:
    content: |
      apiVersion: 1
      providers:
        - {name: barnabas, options: {path: /etc/grafana/dashboards}}

volumes:
  kafka-data:
