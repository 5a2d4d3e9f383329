# Run by .ci/lint, which pins the version and exempts the findings of release 0.1.
version: "2"
run:
  allow-serial-runners: true
linters:
  default: standard
  settings:
    errcheck:
      # Text for a terminal or a buffer. Data is written with Write, which is checked.
      exclude-functions: [fmt.Fprint, fmt.Fprintf, fmt.Fprintln]
  exclusions:
    # No other stage runs go vet, so govet also sees the generated files.
    generated: disable
    rules:
      - path: \.gen\.go$
        linters: [errcheck, ineffassign, staticcheck, unused]
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
  uniq-by-line: false
