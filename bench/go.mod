module barnabas/bench

go 1.26.0

require (
	barnabas/test/kit v0.0.0
	github.com/twmb/franz-go/pkg/kmsg v1.15.2
	golang.org/x/sys v0.50.0
)

require (
	github.com/dlclark/regexp2/v2 v2.15.0 // indirect
	github.com/pavlo-v-chernykh/keystore-go/v4 v4.5.0 // indirect
	github.com/twmb/franz-go/pkg/kadm v1.20.0 // indirect
	github.com/youmark/pkcs8 v0.0.0-20240726163527-a2c0da244d78 // indirect
	golang.org/x/crypto v0.57.0 // indirect
	software.sslmate.com/src/go-pkcs12 v0.7.4 // indirect
)

require (
	barnabas v0.0.0
	github.com/klauspost/compress v1.20.5 // indirect
	github.com/pierrec/lz4/v4 v4.1.34 // indirect
	github.com/twmb/franz-go v1.22.4
)

replace barnabas/test/kit => ../test/kit

replace barnabas => ..
