using Quorate.Core;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Tells what is set of topics and brokers, and the defaults of all else.</summary>
internal static class DescribeConfigsApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        DescribeConfigsRequest request = call.Read<DescribeConfigsRequest>();
        using IReadView? view = await Administration.ReadAsync(call).ConfigureAwait(false);
        call.Reply(new DescribeConfigsResponse
        {
            Results = request.Resources.Lazily(resource => Describe(call, view, request, resource)),
        });
    }

    private static DescribeConfigsResponse.Result Describe(
        KafkaCall call, IReadView? view, DescribeConfigsRequest request, DescribeConfigsRequest.Resource resource)
    {
        var owner = (SettingOwner)resource.Type;
        var result = new DescribeConfigsResponse.Result { Type = resource.Type, Name = resource.Name };
        (result.Error, result.ErrorMessage) = ObjectionTo(call, view, owner, resource.Name);
        if (result.Error != StreamError.None) { return result; }
        if (SettingRequests.Find(view!, call.Session.Keyspace, owner, resource.Name) is not { } values)
        {
            (result.Error, result.ErrorMessage) = Objection.Of(StreamError.UnknownTopicOrPartition);
            return result;
        }

        // Tools show the whole answer for the empty name as the cluster-wide values that an operator has set.
        result.Configs =
        [
            .. from setting in values.All.Values
               where resource.Name.Length > 0 || values.OfBrokers.ContainsKey(setting.Name)
               where resource.Keys is not { Count: > 0 } || resource.Keys.Contains(setting.Name)
               select Describe(request, setting, [.. values.OriginsOf(setting)]),
        ];
        return result;
    }

    private static DescribeConfigsResponse.Config Describe(
        DescribeConfigsRequest request, Setting setting, DescribeConfigsResponse.Synonym[] origins)
    {
        return new()
        {
            Name = setting.Name,
            Value = origins[0].Value,
            IsReadOnly = setting.IsFixed,
            IsDefault = origins.Length == 1,
            Source = origins[0].Source,
            Synonyms = request.IncludesSynonyms ? origins : [],
            Type = (sbyte)setting.Type,
            Documentation = request.IncludesDocumentation ? setting.Meaning : null,
        };
    }

    private static Objection ObjectionTo(KafkaCall call, IReadView? view, SettingOwner owner, string name)
    {
        if (!Enum.IsDefined(owner)) { return SettingRequests.UnknownOwner; }
        if (view is null) { return Objection.Of(StreamError.NotController); }
        (AclResource resource, string protectedName) = SettingRequests.ResourceOf(owner, name);
        return call.May(view, resource, protectedName)
            ? SettingRequests.ObjectionToName(view, owner, name)
            : Objection.Of(AccessBook.RefusalOf(resource));
    }
}
