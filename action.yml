name: capstan
description: Break the network of a database cluster, and find out what its clients see
author: capstan-dev
branding:
  icon: scissors
  color: orange
inputs:
  plans:
    description: Plan files, or targets like postgres/sync, with spaces or on lines of their own. Patterns like plans/*.yaml are allowed.
    required: true
  flags:
    description: Flags of `capstan matrix`, one on each line, like --time-budget=50m
    default: ""
  output:
    description: Folder for the runs and their overview
    default: capstan-runs
  artifact:
    description: Name of the artifact with all reports. Jobs of one workflow need different names.
    default: capstan-${{ github.job }}
outputs:
  output:
    description: Folder with the runs and their overview
    value: ${{ inputs.output }}
runs:
  using: composite
  steps:
    - id: source
      shell: bash
      run: '"$GITHUB_ACTION_PATH/.ci/github" hash'
    - id: program
      uses: actions/cache/restore@v5
      with:
        path: ${{ runner.temp }}/capstan
        key: capstan-${{ runner.os }}-${{ runner.arch }}-${{ steps.source.outputs.hash }}
    - if: steps.program.outputs.cache-hit != 'true'
      uses: actions/setup-go@v6
      with:
        go-version: "1.26"
        cache: false
    - if: steps.program.outputs.cache-hit != 'true'
      shell: bash
      run: '"$GITHUB_ACTION_PATH/.ci/github" build'
    - if: steps.program.outputs.cache-hit != 'true' # now, because a job that finds a violation saves nothing at its end
      uses: actions/cache/save@v5
      with:
        path: ${{ runner.temp }}/capstan
        key: ${{ steps.program.outputs.cache-primary-key }}
    - shell: bash
      env:
        PLANS: ${{ inputs.plans }}
        FLAGS: ${{ inputs.flags }}
        OUTPUT: ${{ inputs.output }}
      run: '"$GITHUB_ACTION_PATH/.ci/github" run'
    - if: always()
      uses: actions/upload-artifact@v6
      with:
        name: ${{ inputs.artifact }}
        path: ${{ inputs.output }}
        if-no-files-found: ignore
