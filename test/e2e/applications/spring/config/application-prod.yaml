orders:
  stage: production
