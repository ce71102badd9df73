/** The fields of Kubernetes resources that the tests read. */

export type Strings = Readonly<Record<string, string>>;

export interface Resource<Spec = unknown> {
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly labels: Strings;
    readonly annotations?: Strings;
    readonly deletionTimestamp?: string;
  };
  readonly spec: Spec;
  /** Of a Secret or a ConfigMap. */
  readonly data: Strings;
}

interface Probe {
  readonly httpGet: { readonly path: string };
}

export interface PodContainer {
  readonly image: string;
  readonly command: readonly string[];
  readonly args?: readonly string[];
  readonly env: readonly { name: string; value?: string; valueFrom?: { fieldRef: { fieldPath: string } } }[];
  readonly volumeMounts: readonly { name: string; mountPath: string; readOnly?: boolean }[];
  readonly securityContext: {
    readonly readOnlyRootFilesystem: boolean;
    readonly allowPrivilegeEscalation: boolean;
  };
}

export interface BrokerContainer extends PodContainer {
  readonly ports: readonly { name: string; containerPort: number }[];
  readonly lifecycle?: { readonly preStop: { readonly exec: { readonly command: readonly string[] } } };
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
}

export interface VolumeSource {
  readonly emptyDir?: object;
  readonly persistentVolumeClaim?: { readonly claimName: string };
  readonly secret?: { readonly secretName: string };
  readonly configMap?: { readonly name: string };
  readonly serviceAccountToken?: { readonly path: string };
  readonly projected?: { readonly sources: readonly VolumeSource[] };
}

export interface PodSpec {
  readonly nodeName?: string;
  readonly serviceAccountName: string;
  readonly securityContext: { readonly runAsUser: number; readonly runAsGroup: number };
  readonly initContainers?: readonly [PodContainer];
  readonly containers: readonly [BrokerContainer];
  readonly volumes: readonly (VolumeSource & { readonly name: string })[];
}

export type Pod = Resource<PodSpec>;

interface ServicePort {
  readonly port: number;
  readonly nodePort: number;
  readonly targetPort: string;
}

export type Service = Resource<{
  readonly selector: Strings;
  readonly ports: readonly [ServicePort, ...ServicePort[]];
}>;
