using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Topics;
using Quorate.Node.Logging;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Changes what is set of topics and brokers: the older request says all at once, and what it does not name goes back to its default; the newer one says only what changes.</summary>
internal static class AlterConfigsApi
{
    /// <summary>Serves the older one.</summary>
    public static ValueTask ServeAsync(KafkaCall call)
    {
        AlterConfigsRequest request = call.Read<AlterConfigsRequest>();
        IEnumerable<Alteration> all = request.Resources.Select(static one => new Alteration(
            (SettingOwner)one.Type, one.Name,
            [.. one.Configs.Select(static config => (config.Name, SettingOperation.Set, config.Value))]));
        return ServeAsync(call, [.. all], request.ValidatesOnly, isIncremental: false);
    }

    /// <summary>Serves the newer one.</summary>
    public static ValueTask ServeIncrementalAsync(KafkaCall call)
    {
        IncrementalAlterConfigsRequest request = call.Read<IncrementalAlterConfigsRequest>();
        IEnumerable<Alteration> all = request.Resources.Select(static one => new Alteration(
            (SettingOwner)one.Type, one.Name,
            [.. one.Configs.Select(static config => (config.Name, (SettingOperation)config.Operation, config.Value))]));
        return ServeAsync(call, [.. all], request.ValidatesOnly, isIncremental: true);
    }

    private static async ValueTask ServeAsync(KafkaCall call, List<Alteration> all, bool isTrial, bool isIncremental)
    {
        var results = new List<AlterConfigsResponse.Result>();
        HashSet<(SettingOwner, string)> repeated = Repeated.Among(all.Select(static one => (one.Owner, one.Name)));
        call.Audit?.IsTrial = isTrial;
        foreach (Alteration one in all)
        {
            Objection objection = repeated.Contains((one.Owner, one.Name)) ? Repeated.Refusal : ObjectionTo(one);
            call.Audit?.Begin(DetailsOf(one, isValid: objection.Error == StreamError.None));
            if (objection.Error == StreamError.None && one.Owner == SettingOwner.Broker)
            {
                objection = await CheckBrokerAsync(call, one).ConfigureAwait(false);
            }
            else if (objection.Error == StreamError.None)
            {
                objection = SettingRequests.ObjectionToLevel(
                    call.Session.Keyspace, one.Changes.Select(static change => change.Name));
            }

            if (objection.Error == StreamError.None) { objection = isTrial ? await TryAsync(call, one).ConfigureAwait(false) : await ChangeAsync(call, one, !isIncremental).ConfigureAwait(false); }
            call.Audit?.End(objection.Error);
            results.Add(new()
            {
                Error = objection.Error,
                ErrorMessage = objection.Reason,
                Type = (sbyte)one.Owner,
                Name = one.Name,
            });
        }

        call.Reply(new AlterConfigsResponse { Results = results });
    }

    private static ImmutableArray<LogField> DetailsOf(Alteration one, bool isValid) =>
    [
        new(one.Owner switch { SettingOwner.Topic => "topic", SettingOwner.Group => "group", _ => "broker" }, one.Name),
        .. one.Changes.Select(change => CallAudit.SettingOf(
            change.How switch
            {
                SettingOperation.Append => $"{change.Name}+",
                SettingOperation.Subtract => $"{change.Name}-",
                _ => change.Name,
            },
            change.How == SettingOperation.Delete ? null : change.Value, isValid)),
    ];

    private static ValueTask<Objection> ChangeAsync(KafkaCall call, Alteration one, bool replacesAll) =>
        one.Owner == SettingOwner.Group ? ChangeGroupAsync(call, one, replacesAll)
        : Administration.ChangeTopicAsync(call, to => ChangeSettings.Write(
        to, one.Owner == SettingOwner.Topic ? one.Name : "", replacesAll, [.. one.Changes.Select(static change => new SettingChange(change.Name, change.How, change.Value ?? ""))]));

    private static ValueTask<Objection> ChangeGroupAsync(KafkaCall call, Alteration one, bool replacesAll)
    {
        if (call.Session.Keyspace.Node.Level < FeatureLevel.Kafka4)
        {
            return new(new Objection(StreamError.InvalidConfig, "Groups have settings once all members are upgraded."));
        }

        Dictionary<string, string> changes = one.Changes.ToDictionary(
            static change => change.Name, static change => change.How == SettingOperation.Set ? change.Value! : "");
        return Administration.ChangeAsync(call, to => GroupSettings.Write(to, one.Name, replacesAll, changes));
    }

    private static async ValueTask<Objection> CheckBrokerAsync(KafkaCall call, Alteration one)
    {
        if (call.Session.Keyspace.Node.Level < FeatureLevel.Kafka4
            && one.Changes.Exists(static change => TopicDefaults.BrokerNames.ContainsValue(change.Name)))
        {
            return new(StreamError.InvalidConfig, "Defaults for topics can be set once all members are upgraded.");
        }

        using IReadView? view = await Administration.ReadAsync(call).ConfigureAwait(false);
        return view is null ? Objection.Of(StreamError.NotController)
            : SettingRequests.ObjectionToName(view, SettingOwner.Broker, one.Name);
    }

    private static async ValueTask<Objection> TryAsync(KafkaCall call, Alteration one)
    {
        using IReadView? view = await call.Session.Keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
        (AclResource what, string name) = SettingRequests.ResourceOf(one.Owner, one.Name);
        return Objection.Of(view is null ? StreamError.NotController
            : !call.May(view, what, name) ? AccessBook.RefusalOf(what)
            : SettingRequests.Find(view, call.Session.Keyspace, one.Owner, one.Name) is null ? StreamError.UnknownTopicOrPartition : StreamError.None);
    }

    private static Objection ObjectionTo(Alteration one)
    {
        if (!Enum.IsDefined(one.Owner)) { return SettingRequests.UnknownOwner; }
        if (one.Owner == SettingOwner.Topic && one.Name.Length == 0) { return Objection.Of(StreamError.InvalidTopic); } // Empty names the brokers in the log.
        ImmutableSortedDictionary<string, Setting> all = one.Owner == SettingOwner.Topic ? TopicSettings.All
            : one.Owner == SettingOwner.Group ? GroupSettings.All : BrokerSettings.All;
        foreach ((string name, SettingOperation how, string? value) in one.Changes)
        {
            bool changesList = how is SettingOperation.Append or SettingOperation.Subtract;
            if (!changesList && how is not (SettingOperation.Set or SettingOperation.Delete))
            {
                return new(StreamError.InvalidRequest, $"Unknown config operation {(int)how}.");
            }

            // kafka-reassign-partitions.sh removes replication throttles whether or not it has set any.
            if (how == SettingOperation.Delete && !all.ContainsKey(name)) { continue; }
            if (SettingRequests.ObjectionTo(all, name, how == SettingOperation.Delete && all.TryGetValue(name, out Setting? known) ? known.Default : value) is { } reason)
            {
                return new(StreamError.InvalidConfig, reason);
            }

            if (changesList && all[name].Type != SettingType.List)
            {
                return new(
                    StreamError.InvalidConfig, $"{name} is not a list, so APPEND and SUBTRACT do not apply to it.");
            }
        }

        return one.Changes.DistinctBy(static change => change.Name).Count() == one.Changes.Count ? default : new(StreamError.InvalidRequest, "A setting is named twice.");
    }

    private sealed record Alteration(SettingOwner Owner, string Name, List<(string Name, SettingOperation How, string? Value)> Changes);
}
