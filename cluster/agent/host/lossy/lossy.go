// Package lossy is a deprecated name of an internal package.
//
// Deprecated: It only keeps old programs working.
package lossy
