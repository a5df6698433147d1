using Proto = Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Client;

/// <summary>A key and its value at one revision.</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">The value. It is empty if only keys were requested.</param>
/// <param name="CreateRevision">The revision at which the key was last created.</param>
/// <param name="ModRevision">The revision at which the key was last modified.</param>
/// <param name="Version">The number of changes since creation, starting at 1. It is 0 for a deleted key.</param>
/// <param name="LeaseId">The lease that the key is attached to, or 0 for none.</param>
public sealed record KeyValue(Blob Key, Blob Value, long CreateRevision, long ModRevision, long Version, long LeaseId)
{
    internal static KeyValue Of(Proto.KeyValue kv) =>
        new(new(kv.Key), new(kv.Value), kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease);

    internal static KeyValue? OfOptional(Proto.KeyValue? kv) => kv is null ? null : Of(kv);
}
