module ck.example/security/noise

go 1.27.0

require (
	github.com/flynn/noise v1.1.0
	golang.org/x/crypto v0.62.0
)

require golang.org/x/sys v0.51.0 // indirect
