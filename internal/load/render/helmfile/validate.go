package helmfile

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Problem is a mistake for which helmfile rejects a file. The releases are still listed, because other versions can accept it.
type Problem struct {
	Source result.Source
	Text   string
}

// The valid keys that the evaluation does not use, from helmfile's pkg/state. Releases and helmDefaults share a list.
const (
	otherStateKeys   = "helmBinary kustomizeBinary kubeContext chart llm missingFileHandlerConfig"
	otherReleaseKeys = `adopt args atomic cascade chartPath cleanupOnFail createNamespace deleteTimeout deleteWait description devel diffArgs
		disableAutoDetectedKubeVersionForDiff disableOpenAPIValidation disableValidation disableValidationOnInstall enableDNS env force
		forceConflicts forceGoGetter helmStuckGrace historyMax insecureSkipTLSVerify keyring kubedogBurst kubedogQPS missingFileHandlerConfig
		plainHttp recreatePods reuseValues rollbackOnFailure serverSide skipCRDs skipDeps skipKinds skipRefresh skipSchemaValidation
		suppressDiff suppressOutputLineRegex syncArgs syncReleaseLabels takeOwnership templateArgs timeout trackFailedLogs trackFailOnError
		trackKinds trackLogs trackMode trackResources trackTimeout unitTests updateStrategy verify verifyTemplate wait
		waitForJobs waitRetries waitTemplate resolveOCIVersions`
)

// validate checks one file, whose releases cannot need those of another file.
func validate(file result.Source, st *state, releases []Release) (problems []Problem) {
	report := func(at result.Source, format string, args ...any) {
		problems = append(problems, Problem{at, fmt.Sprintf(format, args...)})
	}
	checkKeys := func(at result.Source, fields tree, valid string) {
		for _, key := range slices.Sorted(maps.Keys(fields)) {
			if !slices.Contains(strings.Fields(valid), key) {
				report(at, "the key %q is unknown", key)
			}
		}
	}
	checkKeys(file, st.Other, otherStateKeys)
	checkKeys(file, st.HelmDefaults.Other, otherReleaseKeys)
	for _, name := range slices.Sorted(maps.Keys(st.Environments)) {
		checkKeys(file, st.Environments[name].Other, "missingFileHandlerConfig")
	}
	for _, child := range st.Helmfiles {
		checkKeys(file, child.Other, "")
	}
	defined, enabled := map[[2]string]bool{}, map[[3]string]bool{}
	for _, r := range releases {
		id := [3]string{r.Context, r.Namespace, r.Name}
		if enabled[id] && !r.Disabled {
			report(r.Source, "release %s is defined more than once", r.Name)
		}
		defined[[2]string(id[1:])], enabled[id] = true, enabled[id] || !r.Disabled
	}
	for _, r := range releases {
		checkKeys(r.Source, r.spec.Other, otherReleaseKeys)
		for _, needed := range r.spec.Needs { // [[CONTEXT/]NAMESPACE/]NAME
			if id := strings.Split(r.Namespace+"/"+needed, "/"); !r.Disabled && !defined[[2]string(id[len(id)-2:])] {
				report(r.Source, "release %s needs %s, which the file does not define", r.Name, needed)
			}
		}
	}
	return problems
}
