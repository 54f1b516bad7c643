# The checks of new Go files. tools/lint.sh says which of them apply to old files, too.
version: "2"
run:
  allow-parallel-runners: true
linters:
  default: none
  enable: [errcheck, govet, staticcheck, unused]
  exclusions:
    generated: disable
    rules:
      # A bare receive waits for a goroutine, and staticcheck refuses "_ = <-done".
      - linters: [errcheck]
        source: '^\s*(case )?<-[\w.]+:?$'
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
  uniq-by-line: false
