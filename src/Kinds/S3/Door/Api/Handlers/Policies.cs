using Quorate.Core;
using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Handlers;

/// <summary>The operations on bucket policies and public access blocks.</summary>
internal static class Policies
{
    private const string BlockRoot = "PublicAccessBlockConfiguration";

    /// <summary>Serves GetBucketPolicy. The policy is stored as the client sent it.</summary>
    public static ValueTask GetAsync(ApiCall call) => call.Response.SendAsync(
        200, call.Document(BucketDocument.Policy, S3Error.NoSuchBucketPolicy), "application/json");

    /// <summary>Serves PutBucketPolicy.</summary>
    public static async ValueTask PutAsync(ApiCall call)
    {
        ReadOnlyMemory<byte> json = await call.Exchange.Body.ReadAllAsync(PolicyParser.MaxBytes).ConfigureAwait(false);
        await call.Exchange.LeaveThread();
        BucketPolicy policy = PolicyParser.Parse(json, call.Bucket.Name);
        await call.CommitAndSendAsync(204, () => ObjectionTo(policy, call) is { } refusal
            ? throw refusal
            : new SetDocument(call.Bucket.Ref, BucketDocument.Policy, json)).ConfigureAwait(false);
    }

    /// <summary>Serves DeleteBucketPolicy.</summary>
    public static ValueTask DeleteAsync(ApiCall call) => call.SetDocumentAsync(BucketDocument.Policy, default);

    /// <summary>Serves GetBucketPolicyStatus.</summary>
    public static ValueTask StatusAsync(ApiCall call) => call.SendAsync(new XmlOutput("PolicyStatus").Add(
        "IsPublic", call.Access.Rules.Policy is { IsPublic: true } && !call.Access.IsClosedByLock));

    /// <summary>Serves GetPublicAccessBlock.</summary>
    public static ValueTask GetBlockAsync(ApiCall call)
    {
        if (!call.Bucket.Has(BucketDocument.PublicAccessBlock))
        {
            throw new S3Exception(S3Error.NoSuchPublicAccessBlockConfiguration);
        }

        var xml = new XmlOutput(BlockRoot);
        foreach (PublicAccessBlock setting in Enum.GetValues<PublicAccessBlock>())
        {
            xml.Add(setting.ToString(), call.Access.Rules.Block.HasFlag(setting));
        }

        return call.SendAsync(xml);
    }

    /// <summary>Serves PutPublicAccessBlock. The stored document is one byte of flags.</summary>
    public static async ValueTask PutBlockAsync(ApiCall call)
    {
        XmlInput document = await call.ReadXmlAsync(BlockRoot).ConfigureAwait(false);
        int flags = Enum.GetValues<PublicAccessBlock>().Sum(one => document.Flag(one.ToString()) ? (int)one : 0);
        await call.SetDocumentAsync(BucketDocument.PublicAccessBlock, new[] { (byte)flags }).ConfigureAwait(false);
    }

    /// <summary>Serves DeletePublicAccessBlock.</summary>
    public static ValueTask DeleteBlockAsync(ApiCall call) =>
        call.SetDocumentAsync(BucketDocument.PublicAccessBlock, default);

    private static S3Exception? ObjectionTo(BucketPolicy policy, ApiCall call)
    {
        S3Keyspace keyspace = call.Exchange.Keyspace;
        if ((policy.HasNewKey && keyspace.Node.Level < FeatureLevel.BucketSettings)
            || (keyspace.Node.Level < FeatureLevel.ArchivedObjects && policy.HasNewAction))
        {
            return PolicyParser.Malformed(
                "The policy has a condition key or an action that not all members support. Upgrade them first.");
        }

        if (policy.IsPublic && call.Access.Rules.Block.HasFlag(PublicAccessBlock.BlockPublicPolicy))
        {
            return new(S3Error.AccessDenied, "Access Denied. The bucket blocks public policies.");
        }

        return !policy.AdmitsAnonymous || !call.Access.IsClosedByLock ? null : new(
            S3Error.AccessDenied,
            "Access Denied. The policy admits anonymous clients, but the cluster is locked. Limit the policy to users, "
            + $"or run: quorate auth allow-public {keyspace.Name} {call.Bucket.Name} --user root");
    }
}
