package resources

import (
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// ConvertClaim converts a PersistentVolumeClaim.
func ConvertClaim(c *corev1.PersistentVolumeClaim) *state.Resource {
	var s samples
	s.add("kube_persistentvolumeclaim_info", 1,
		"storageclass", or(c.Spec.StorageClassName, ""), "volumename", c.Spec.VolumeName, "volumemode", string(or(c.Spec.VolumeMode, "")))
	for _, mode := range c.Spec.AccessModes {
		s.add("kube_persistentvolumeclaim_access_mode", 1, "access_mode", string(mode))
	}
	if size, ok := c.Spec.Resources.Requests[corev1.ResourceStorage]; ok {
		s.add("kube_persistentvolumeclaim_resource_requests_storage_bytes", float64(size.Value()))
	}
	s.phase("kube_persistentvolumeclaim_status_phase", string(c.Status.Phase), "Pending", "Bound", "Lost")
	for _, condition := range c.Status.Conditions {
		s.status("kube_persistentvolumeclaim_status_condition", "status", condition.Status, "condition", string(condition.Type))
	}
	return s.resource()
}

// ConvertVolume converts a PersistentVolume.
func ConvertVolume(v *corev1.PersistentVolume) *state.Resource {
	var s samples
	s.add("kube_persistentvolume_info", 1, append(sourceLabels(&v.Spec.PersistentVolumeSource),
		"storageclass", v.Spec.StorageClassName, "reclaim_policy", string(v.Spec.PersistentVolumeReclaimPolicy))...)
	for _, mode := range v.Spec.AccessModes {
		s.add("kube_persistentvolume_access_mode", 1, "access_mode", string(mode))
	}
	s.add("kube_persistentvolume_capacity_bytes", float64(v.Spec.Capacity.Storage().Value()))
	if claim := v.Spec.ClaimRef; claim != nil {
		s.add("kube_persistentvolume_claim_ref", 1, "name", claim.Name, "claim_namespace", claim.Namespace)
	}
	s.add("kube_persistentvolume_volume_mode", 1, "volumemode", string(or(v.Spec.VolumeMode, corev1.PersistentVolumeFilesystem)))
	s.phase("kube_persistentvolume_status_phase", string(v.Status.Phase), "Pending", "Available", "Bound", "Released", "Failed")
	return s.resource()
}

// sourceLabels returns the names and values of the labels that locate a volume.
func sourceLabels(v *corev1.PersistentVolumeSource) []string {
	switch {
	case v.CSI != nil:
		return []string{"csi_driver", v.CSI.Driver, "csi_volume_handle", v.CSI.VolumeHandle}
	case v.Local != nil:
		return []string{"local_path", v.Local.Path, "local_fs", or(v.Local.FSType, "")}
	case v.HostPath != nil:
		return []string{"host_path", v.HostPath.Path, "host_path_type", string(or(v.HostPath.Type, ""))}
	case v.NFS != nil:
		return []string{"nfs_server", v.NFS.Server, "nfs_path", v.NFS.Path}
	case v.ISCSI != nil:
		return []string{
			"iscsi_target_portal", v.ISCSI.TargetPortal, "iscsi_iqn", v.ISCSI.IQN,
			"iscsi_lun", strconv.Itoa(int(v.ISCSI.Lun)), "iscsi_initiator_name", or(v.ISCSI.InitiatorName, ""),
		}
	case v.FC != nil:
		labels := []string{"fc_wwids", strings.Join(v.FC.WWIDs, ","), "fc_target_wwns", strings.Join(v.FC.TargetWWNs, ",")}
		if v.FC.Lun != nil {
			labels = append(labels, "fc_lun", strconv.Itoa(int(*v.FC.Lun)))
		}
		return labels
	case v.GCEPersistentDisk != nil:
		return []string{"gce_persistent_disk_name", v.GCEPersistentDisk.PDName}
	case v.AWSElasticBlockStore != nil:
		return []string{"ebs_volume_id", v.AWSElasticBlockStore.VolumeID}
	case v.AzureDisk != nil:
		return []string{"azure_disk_name", v.AzureDisk.DiskName}
	default:
		return nil
	}
}
