// Package features implements the tool features, which shows and changes feature levels.
package features
