using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Topics;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Tells what is set of topics and brokers, and the defaults of all else.</summary>
internal static class DescribeConfigsApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        WireReader request = call.Request;
        List<(SettingOwner Owner, string Name, List<string>? Keys)> asked = request.List(static from => ((SettingOwner)from.Int8(), from.String(), from.NullableList(static key => key.String())));
        bool wantsSynonyms = call.Version >= 1 && request.Bool();
        bool wantsMeaning = call.Version >= 3 && request.Bool();
        using IReadView? view = await call.Session.Keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
        call.Answer.Int32(0);
        call.Answer.List(asked, (to, resource) =>
        {
            bool isKnown = resource.Owner is SettingOwner.Topic or SettingOwner.Broker;
            (AclResource what, string name) = resource.Owner == SettingOwner.Topic ? (AclResource.Topic, resource.Name) : (AclResource.Cluster, Acl.Cluster);
            bool isRefused = view is not null && !call.May(view, what, name);
            var found = view is null || !isKnown || isRefused ? null : SettingRequests.Find(view, call.Session.Keyspace, resource.Owner, resource.Name);
            Objection objection = !isKnown ? new(StreamError.InvalidRequest, "Only topics and brokers have settings.")
                : Objection.Of(view is null ? StreamError.NotController : isRefused ? AccessBook.RefusalOf(what) : found is null ? StreamError.UnknownTopicOrPartition : StreamError.None);
            if (view is not null && isKnown && !isRefused
                && SettingRequests.ObjectionToName(view, resource.Owner, resource.Name) is { Reason: not null } wrong)
            {
                (objection, found) = (wrong, null);
            }

            objection.Write(call, to);
            to.Int8((sbyte)resource.Owner);
            to.String(resource.Name);
            IEnumerable<Setting> settings = found?.All.Values ?? [];
            if (resource.Name.Length == 0)
            {
                // Tools show all of this answer as the cluster-wide values that an operator has set.
                settings = settings.Where(setting => found!.Value.Set.ContainsKey(setting.Name));
            }

            to.List([.. settings.Where(setting => resource.Keys is not { Count: > 0 } keys || keys.Contains(setting.Name))], (each, setting) =>
                Write(call, each, resource.Owner, setting, found!.Value.Set.GetValueOrDefault(setting.Name), wantsSynonyms, wantsMeaning));
        });
    }

    private static void Write(KafkaCall call, WireWriter to, SettingOwner owner, Setting setting, string? set, bool wantsSynonyms, bool wantsMeaning)
    {
        Source source = set is null ? Source.Default : owner == SettingOwner.Topic ? Source.Topic : Source.AllBrokers;
        to.String(setting.Name);
        to.String(set ?? setting.Default);
        to.Bool(setting.IsFixed);
        if (call.Version == 0) { to.Bool(set is null); }
        else { to.Int8((sbyte)source); }
        to.Bool(false); // None is secret.
        if (call.Version >= 1)
        {
            // Where its value comes from, and what would hold without that.
            ImmutableArray<(string, Source)> origins = set is null ? [(setting.Default, Source.Default)] : [(set, source), (setting.Default, Source.Default)];
            to.List(wantsSynonyms ? origins : [], (each, origin) =>
            {
                each.String(setting.Name);
                each.String(origin.Item1);
                each.Int8((sbyte)origin.Item2);
            });
        }

        if (call.Version < 3) { return; }
        to.Int8((sbyte)setting.Type);
        to.String(wantsMeaning ? setting.Meaning : null);
    }

    // Whose word a value is: org.apache.kafka.clients.admin.ConfigEntry.ConfigSource, by its numbers on the wire.
    private enum Source : sbyte
    {
        Topic = 1,
        AllBrokers = 3,
        Default = 5,
    }
}
