name: full

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  full:
    uses: ./.github/workflows/build.yml
    with:
      script: full
