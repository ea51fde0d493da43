# `flotilla serve` for a container platform: docs/server/self-hosting.md
FROM node:26-slim
WORKDIR /app
COPY flotilla-*.tgz ./
RUN npm install ./flotilla-*.tgz classic-level proxy-addr
EXPOSE 8080
# Runs as root, because many platforms mount volumes writable only by root. Replace both addresses with yours.
CMD ["node_modules/.bin/flotilla", "serve", "--data", "/data", "--trust-proxy", "loopback,linklocal,uniquelocal", \
  "--url", "wss://sync.example.org", "--allowed-origins", "https://example.org"]
