using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Transactions;
using Quorate.S3.Door.Api;
using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Machine.Events;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Notifications;

/// <summary>The operations on a notification configuration.</summary>
internal static class NotificationHandlers
{
    private const BucketDocument Kind = BucketDocument.Notifications;

    /// <summary>Serves GetBucketNotificationConfiguration.</summary>
    public static ValueTask GetAsync(ApiCall call) => BucketQueries.Document(call.View, call.Bucket, Kind) is { } stored
        ? call.Response.SendAsync(200, NotificationRules.Decode(stored.Bytes)!.Xml, "application/xml")
        : call.SendAsync(new XmlOutput(NotificationXml.Root));

    /// <summary>Serves PutBucketNotificationConfiguration.</summary>
    public static async ValueTask PutAsync(ApiCall call)
    {
        XmlInput document = NotificationXml.Check(await call.ReadXmlAsync(NotificationXml.Root).ConfigureAwait(false));
        byte[] stored = document.Children.Count == 0 ? [] : await ValidateAsync(call, document).ConfigureAwait(false);

        // A member of an earlier release would refuse even the deletion.
        if (stored.Length > 0 || call.Bucket.Has(Kind))
        {
            await call.CommitAsync(() => new SetDocument(call.Bucket.Ref, Kind, stored)).ConfigureAwait(false);
        }

        await call.Response.SendAsync(200).ConfigureAwait(false);
    }

    private static async ValueTask<byte[]> ValidateAsync(ApiCall call, XmlInput document)
    {
        (S3Keyspace keyspace, KeyCaller caller) = (call.Exchange.Keyspace, call.Exchange.Caller);
        if (keyspace.Node.Level < FeatureLevel.BucketNotifications || keyspace.Relay is not { } relay)
        {
            throw ApiErrors.NotImplemented("notifications until all members are upgraded");
        }

        string user = EventAccess.AuthorOf(caller, keyspace.Node.Level);
        var response = new XmlOutput(NotificationXml.Root);
        ImmutableArray<(NotificationRule Rule, string Arn)> rules =
            new NotificationXml(relay.DefaultKeyspaceOf, user, call.Exchange.Id).Read(document, response);

        // A policy can allow this request to a user who may not read the objects.
        await call.RenewAsync().ConfigureAwait(false);
        var access = new EventAccess(call.View, call.Exchange.Shard, keyspace.Policies, keyspace.Node.Level);
        if (!rules.All(one => access.MayRead(user, call.Bucket.Name, one.Rule.Prefix + one.Rule.Suffix)))
        {
            throw ApiErrors.Denied(S3Action.ListBucket);
        }

        call.Exchange.ReleaseView();
        var stored = new NotificationRules(
            [.. rules.Select(static one => one.Rule)], keyspace.Limits.MaxPendingEvents, response.Finish());
        if (ApiCall.IsTrue(call.Request.Header("x-amz-skip-destination-validation"))) { return stored.Encode(); }
        List<(string Arn, RelayResult Result)> failures = [];
        RelayedEvent test = EventJson.Test(call.Bucket.Name, call.Exchange.Now, call.Exchange.Id);
        foreach ((NotificationRule rule, string arn) in rules.DistinctBy(static one => one.Rule.Target))
        {
            RelayResult result = await relay
                .SendAsync(EventAccess.Outside(rule.Target), [test], cursor: null, call.Exchange.Gone)
                .ConfigureAwait(false);
            if (result.Problem is not null) { failures.Add((arn, result)); }
            if (result.IsTransient) { break; }
        }

        return failures.Count == 0 ? stored.Encode() : throw Refusal(failures);
    }

    private static S3Exception Refusal(List<(string Arn, RelayResult Result)> failures)
    {
        const string Wording = "Unable to validate the following destination configurations";
        bool isDenial = failures.Exists(static one => one.Result.IsDenied);
        var refusal = new S3Exception(
            failures[0].Result.IsTransient ? S3Error.ServiceUnavailable : S3Error.InvalidArgument,
            $"{Wording}: {failures[0].Arn}. {failures[0].Result.Problem}")
        {
            // Most SDKs show only the message, and nobody could guess these two causes.
            Wording = isDenial || failures[0].Result.IsTransient ? null : Wording,
            IsDenial = isDenial,
        };
        foreach ((int i, (string arn, RelayResult result)) in failures.Index())
        {
            refusal.With($"ArgumentName{i + 1}", arn).With($"ArgumentValue{i + 1}", result.Problem!);
        }

        return refusal;
    }
}
