module barnabas/test/chaos

go 1.26.0

toolchain go1.26.12

require (
	barnabas v0.0.0
	barnabas/test/kit v0.0.0
	github.com/twmb/franz-go v1.22.4
	github.com/twmb/franz-go/pkg/kadm v1.20.0
	github.com/twmb/franz-go/pkg/kmsg v1.15.2
	go.yaml.in/yaml/v3 v3.0.6
)

require (
	github.com/pavlo-v-chernykh/keystore-go/v4 v4.5.0 // indirect
	github.com/youmark/pkcs8 v0.0.0-20240726163527-a2c0da244d78 // indirect
	golang.org/x/crypto v0.61.0 // indirect
	software.sslmate.com/src/go-pkcs12 v0.7.4 // indirect
)

require (
	github.com/klauspost/compress v1.20.5 // indirect
	github.com/pierrec/lz4/v4 v4.1.34 // indirect
	golang.org/x/sys v0.51.0
)

replace barnabas/test/kit => ../kit

replace barnabas => ../..
