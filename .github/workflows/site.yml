name: Site

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: read
      pages: read
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/java
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - id: pages
        if: github.event_name == 'push'
        uses: actions/configure-pages@v5
      - run: site/build
        env:
          SITE_BASE: ${{ github.event_name == 'pull_request' && '/preview' || steps.pages.outputs.base_path }}
          SOURCE_URL: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.sha }}
      - if: github.event_name == 'push'
        uses: actions/upload-pages-artifact@v4
        with:
          path: site/target/html

  # Needs "GitHub Actions" as the source under Pages in the repository's settings.
  publish:
    if: github.event_name == 'push'
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v4
