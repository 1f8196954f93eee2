# The base: a cluster of three nodes. kubectl apply -k deploy/kubernetes; overlays set image, storage and resources.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - services.yaml
  - statefulset.yaml
  - disruption.yaml
  - network.yaml
labels:
  - pairs:
      app.kubernetes.io/name: gyre
    includeSelectors: true
images:
  - name: gyre
    newTag: "0.9.0"
