# Jobs that you add later also run in merge request pipelines, so that they can block a merge.
workflow:
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH || $CI_COMMIT_TAG

# Checks every environment in .mesh-audit.yaml. For merge request comments, set the masked, unprotected
# CI/CD variable MESH_AUDIT_GITLAB_TOKEN to a project or personal access token with the Reporter role and the api scope.
mesh-audit:
  stage: test
  needs: []
  # This is a development build, so the job compiles mesh-audit from commit f6c5c973ba7e, which must be published.
  image: golang:1
  inherit:
    default: [tags]
  interruptible: true
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
    - if: $CI_COMMIT_BRANCH && $CI_COMMIT_BRANCH != $CI_DEFAULT_BRANCH
  variables:
    MESH_AUDIT_VERSION: "f6c5c973ba7e5a9600b2bea5f66589c500730c81"
    MESH_AUDIT_TARGET_BRANCH: $CI_DEFAULT_BRANCH # only for branch pipelines, which do not know the target
    MESH_AUDIT_CACHE_DIR: $CI_PROJECT_DIR/.cache/mesh-audit
    GIT_DEPTH: "0"
  cache:
    key: mesh-audit
    paths: [.cache/mesh-audit]
    when: always
  artifacts:
    expose_as: mesh-audit report
    paths: [mesh-audit-report/report.html]
    when: always
  before_script:
    - bin=$(mktemp -d)
    - git clone -q --filter=blob:none --no-checkout https://github.com/mesh-audit/mesh-audit "$bin/source"
    - git -C "$bin/source" checkout -q "$MESH_AUDIT_VERSION"
    - CGO_ENABLED=0 go -C "$bin/source" build -o "$bin/" ./cmd/kubectl-mesh_audit
  script:
    # Only a merged results pipeline contains the target branch's latest commit.
    - git fetch origin "${CI_MERGE_REQUEST_TARGET_BRANCH_SHA:-${CI_MERGE_REQUEST_DIFF_BASE_SHA:-$MESH_AUDIT_TARGET_BRANCH}}"
    - base=$(git merge-base FETCH_HEAD HEAD)
    - >-
      "$bin/kubectl-mesh_audit" diff --base "$base" --settings-from base --allow-network=known
      --report-dir mesh-audit-report
  after_script:
    - |
      # Update the merge request's comment. Add one only if there is something to review.
      request=${CI_MERGE_REQUEST_IID:-${CI_OPEN_MERGE_REQUESTS##*!}}
      if [ -z "$MESH_AUDIT_GITLAB_TOKEN" ] || [ "$CI_JOB_STATUS" = canceled ]; then exit 0; fi
      if [ -z "$request" ]; then echo "No comment was added, because the branch had no merge request. Open one, and run a new pipeline."; exit 0; fi
      notes=$CI_API_V4_URL/projects/${CI_MERGE_REQUEST_PROJECT_ID:-$CI_PROJECT_ID}/merge_requests/$request/notes
      api() { curl -fsS --max-time 60 -H @- "$@" <<< "PRIVATE-TOKEN: $MESH_AUDIT_GITLAB_TOKEN"; }
      mkdir -p mesh-audit-report && cd mesh-audit-report
      echo '<!-- mesh-audit -->' > comment.md
      if [ -f result.env ]; then
        printf '%s\n\n[Full report](%s)\n' "$(cat report.md)" "$CI_JOB_URL/artifacts/file/mesh-audit-report/report.html"
      else
        echo "mesh-audit could not analyze this change. See the [job log]($CI_JOB_URL)."
      fi >> comment.md
      for page in $(seq 50); do
        list=$(api "$notes?sort=asc&per_page=100&page=$page")
        id=$(perl -MJSON::PP -0ne '($note) = grep { $_->{body} =~ /^<!-- mesh-audit -->/ } @{decode_json $_}; print $note->{id}' <<< "$list")
        if [ -n "$id" ] || [ "$list" = '[]' ]; then break; fi
      done
      if [ -n "$id" ]; then
        api -o /dev/null --data-urlencode body@comment.md -X PUT "$notes/$id"
      elif ! grep -qsx review=false result.env; then
        api -o /dev/null --data-urlencode body@comment.md "$notes"
      fi
