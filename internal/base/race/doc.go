// Package race tells tests whether the race detector is on. With it the compiler leaves out
// optimizations and sync.Pool drops objects, so code allocates more than in the product.
//
//	on.go, off.go  the constant in each build
package race
