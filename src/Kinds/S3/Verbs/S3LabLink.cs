using Quorate.Checking.Live;
using Quorate.Lab.Load;
using Quorate.S3.Machine;

namespace Quorate.S3.Verbs;

/// <summary>The lab's S3 load. Each set of keys is a bucket.</summary>
internal sealed class S3LabLink(int port, LoadNames names) : SignedLabLink(port, "s3")
{
    private const string NoBucket = "NoSuchBucket";

    /// <summary>Its entry in the lab's table.</summary>
    public static LoadType Load { get; } = LoadType.OfProtocol(
        "s3", "S3", S3Kind.Machine.Name,
        "Clients put and get small objects, and the lab checks that the replies are linearizable.", LoadModel.Register,
        static (port, names, _) => new S3LabLink(port, names));

    /// <inheritdoc/>
    public override void Create(int set) => Call("PUT", $"/{names.Of(set)}", "", expected: "BucketAlreadyOwnedByYou");

    /// <inheritdoc/>
    public override LoadResponse Send(LoadRequest request)
    {
        string path = PathOf(request.Set, request.Key);
        if (request.Kind == LoadKind.Write)
        {
            Call("PUT", path, LoadNames.Text(request.Value));
            return new(LoadOutcome.Ok);
        }

        return new(LoadOutcome.Ok, Call("GET", path, "", expected: "NoSuchKey") is { } s ? LoadNames.ValueOf(s) : 0);
    }

    /// <inheritdoc/>
    public override void Delete(int set)
    {
        foreach (int key in LoadNames.KeysOf(set)) { Call("DELETE", PathOf(set, key), "", expected: NoBucket); }
        Call("DELETE", $"/{names.Of(set)}", "", expected: NoBucket);
    }

    private string PathOf(int set, int key) => $"/{names.Of(set)}/{LoadNames.Text(key)}";
}
