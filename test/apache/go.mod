module barnabas/test/apache

go 1.26.0

toolchain go1.26.12

require barnabas/test/kit v0.0.0

require (
	barnabas v0.0.0 // indirect
	github.com/klauspost/compress v1.20.5 // indirect
	github.com/pierrec/lz4/v4 v4.1.34 // indirect
	github.com/twmb/franz-go v1.22.4 // indirect
	github.com/twmb/franz-go/pkg/kmsg v1.15.2 // indirect
)

replace barnabas/test/kit => ../kit

replace barnabas => ../..
