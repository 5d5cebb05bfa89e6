version: "2"
run:
  timeout: 40m
linters:
  default: none
  enable:
    - errcheck
    - govet
    - ineffassign
    - staticcheck
    - unused
    - bodyclose
    - errorlint
    - misspell
    - unconvert
    - wastedassign
  settings:
    errcheck:
      exclude-functions:
        - (io.Closer).Close
        - (*os.File).Close
        - (net.Conn).Close
        - (net.Listener).Close
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - os.Remove
        - os.RemoveAll
    misspell:
      ignore-rules: [mosquitto]
    staticcheck:
      checks: ["all", "-ST1000", "-ST1003", "-ST1005", "-ST1020", "-ST1023", "-QF*"]
    errorlint:
      errorf: true # errors are wrapped with %w; identity is compared where identity is meant
      asserts: false
      comparison: false
  exclusions:
    generated: lax
    rules:
      - path: _test\.go
        linters: [errcheck, bodyclose]
formatters:
  enable: [gofumpt]
