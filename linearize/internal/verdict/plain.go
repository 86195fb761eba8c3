package verdict

import "reflect"

// IsPlain reports whether == compares values of a type deeply, and never panics.
func IsPlain(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Array:
		return IsPlain(t.Elem())
	case reflect.Struct:
		for i := range t.NumField() {
			if !IsPlain(t.Field(i).Type) {
				return false
			}
		}
		return true
	case reflect.Pointer, reflect.Interface:
		return false
	}
	return t.Comparable()
}
