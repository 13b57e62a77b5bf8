package userfile

import (
	"errors"
	"io/fs"
	"runtime"
	"syscall"
)

// errInvalidName is ERROR_INVALID_NAME, which Windows returns for a name with a character such as * or ?.
const errInvalidName = syscall.Errno(123)

// IsMissing reports whether an error means that no file has a name, including a name that no file can have.
func IsMissing(err error) bool {
	isInvalid := runtime.GOOS == "windows" && errors.Is(err, errInvalidName)
	return isInvalid || errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}
