module barnabas/test/oracle

go 1.26.0

toolchain go1.26.12

require (
	barnabas v0.0.0
	barnabas/test/kit v0.0.0
	github.com/klauspost/compress v1.20.5
	github.com/pierrec/lz4/v4 v4.1.34
	github.com/twmb/franz-go v1.22.4
	github.com/twmb/franz-go/pkg/kadm v1.20.0
	github.com/twmb/franz-go/pkg/kmsg v1.15.2 // later ones do not encode strings that are too long, and servers have to be sent some
)

replace barnabas/test/kit => ../kit

replace barnabas => ../..
