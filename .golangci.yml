# Short on purpose: each linter here finds bugs or keeps a habit of this
# repository that no compiler keeps.
version: "2"

formatters:
  enable: [gofmt]

linters:
  default: none
  enable:
    - bodyclose       # a response body left open leaks a connection, of which an aggregator has 5000
    - copyloopvar     # copies that Go no longer needs hide those that it does
    - errcheck        # an error is handled, or dropped in sight with _ =
    - errorlint       # wrapped errors are compared with errors.Is and errors.As
    - forbidigo       # no global registry, mux or client; see below
    - gochecknoinits  # what runs, runs because main said so
    - govet           # copied locks, lost cancels, wrong formats
    - ineffassign     # a value that nobody reads was meant for someone
    - misspell        # names and comments are read more often than code
    - nolintlint      # an exception names its linter and its reason
    - sloglint        # constant messages, data in attributes, no global logger
    - staticcheck     # the best finder of real bugs there is
    - unused          # dead code is read, too

  settings:
    errcheck:
      exclude-functions:
        # The client is gone; there is nobody to tell.
        - (net/http.ResponseWriter).Write
        - io.WriteString(net/http.ResponseWriter)
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^prometheus\.(MustRegister|Register|DefaultRegisterer|DefaultGatherer)$
          msg: take a prometheus.Registerer; there is no global registry
        - pattern: ^http\.(DefaultServeMux|Handle|HandleFunc|ListenAndServe|ListenAndServeTLS|DefaultClient|Get)$
          msg: use obs.Serve with a mux of its own, and a client with timeouts
        - pattern: ^promauto\.New
          msg: use promauto.With(registerer); there is no global registry
        - pattern: ^testing\.Short$
          msg: use testenv.Slow; the slow tiers select tests by name, and would miss this one
    nolintlint:
      require-explanation: true
      require-specific: true
    sloglint:
      kv-only: true
      no-global: all
      static-msg: true

  exclusions:
    generated: strict
    paths:
      - \.pb\.go$
    rules:
      # Helpers of tests take responses and close them, which bodyclose does not
      # see and goleak does; and tests mean the very error, unwrapped.
      - path: _test\.go$
        linters: [bodyclose, errorlint]
    presets:
      - std-error-handling # Close and Fprint on things whose errors say nothing

issues:
  # All of them, not the first three of a kind.
  max-issues-per-linter: 0
  max-same-issues: 0
