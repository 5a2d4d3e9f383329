module barnabas/test/apache

go 1.27.0

toolchain go1.27.5

require barnabas/test/kit v0.0.0

require (
	barnabas v0.0.0 // indirect
	github.com/klauspost/compress v1.21.1 // indirect
	github.com/pierrec/lz4/v4 v4.2.1 // indirect
	github.com/twmb/franz-go v1.22.6 // indirect
	github.com/twmb/franz-go/pkg/kmsg v1.15.3 // indirect
)

replace barnabas/test/kit => ../kit

replace barnabas => ../..
