# `flotilla serve` for a container host: docs/self-hosting.md
FROM node:22-slim
WORKDIR /app
COPY flotilla-*.tgz ./
RUN npm install ./flotilla-*.tgz classic-level proxy-addr
EXPOSE 8080
# Runs as root, because many hosts mount the disk for root alone. Change both addresses to yours.
CMD ["node_modules/.bin/flotilla", "serve", "--data", "/data", "--trust-proxy", "loopback,linklocal,uniquelocal", \
  "--url", "wss://sync.example.org", "--allowed-origins", "https://example.org"]
