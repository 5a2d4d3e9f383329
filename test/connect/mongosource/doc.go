// Package mongosource tests MongoDB's source connector with real replica sets, beside the Java
// connector, and in workers that are killed.
package mongosource
