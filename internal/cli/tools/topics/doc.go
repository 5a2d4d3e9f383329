// Package topics implements the tool topics.
package topics
