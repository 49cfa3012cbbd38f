# SPDX-License-Identifier: Apache-2.0
#
# Refuses the two acts that would give a lease a second holder: deleting a held
# Lease, and writing over its record. It covers the Leases of leasehold in all
# namespaces, and no others. A cluster's administrator applies it once. It needs
# Kubernetes 1.30 or later; see docs/guides/kubernetes.md.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: leasehold
spec:
  # A fault in these rules must not cost a holder its lease.
  failurePolicy: Ignore
  matchConstraints:
    objectSelector:
      matchExpressions: [{key: leasehold/table, operator: Exists}]
    resourceRules:
      - apiGroups: [coordination.k8s.io]
        apiVersions: [v1]
        resources: [leases]
        # Creating is free, so that a backup can be restored.
        operations: [UPDATE, DELETE]
  variables:
    - name: record
      expression: >-
        oldObject.metadata.?annotations[?'leasehold/record'].orValue('')
    # A rule has no clock, so the Lease of a crashed holder also counts as held.
    # The record's fourth word is negative once nobody relies on the lease.
    - name: isHeld
      expression: >-
        oldObject.?spec.?holderIdentity.orValue('') != ''
        || variables.record.matches('^1 [a-z]+ [0-9a-f]+ [0-9]')
  validations:
    # leasehold names the version that it deletes, and kubectl does not.
    - expression: >-
        request.operation != 'DELETE' || !variables.isHeld
        || request.options.?preconditions.?resourceVersion.hasValue()
        || has(namespaceObject.metadata.deletionTimestamp)
      message: >-
        this Lease has a holder, which would work on beside the next one; stop
        that holder first; if it is dead, wait until `leasehold list` shows its
        work as lapsed, and delete that with `leasehold forget`
    # The API server notes which field manager has changed the record last.
    - expression: >-
        request.operation != 'UPDATE'
        || object.metadata.?annotations[?'leasehold/record'].orValue('')
           == variables.record
        || object.metadata.?annotations[?'leasehold/record'].hasValue()
           && object.metadata.?managedFields.orValue([]).all(x,
             x.manager == 'leasehold' || !x.fieldsV1[?'f:metadata']
               [?'f:annotations'][?'f:leasehold/record'].hasValue())
      message: >-
        only leasehold may change the record in this Lease; keep Leases out of
        Git and of tools that sync
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: leasehold
spec:
  policyName: leasehold
  validationActions: [Deny]
