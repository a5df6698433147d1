using System.Globalization;
using Quorate.Amqp.Machine;
using Quorate.Core;

namespace Quorate.Amqp.Door.Management;

/// <summary>Sets and deletes policies. A call returns once every queue has its new settings.</summary>
internal static class PolicyCalls
{
    public static async ValueTask PutAsync(AdminCall call, string name)
    {
        bool maySet = call.Rights.IsRoot && call.Node.Level >= FeatureLevel.QueuePolicies;
        if (!maySet && await TrySetDeliveryLimitAsync(call, name).ConfigureAwait(false)) { return; }
        if (!long.TryParse(call.Field("priority")?.ToString() ?? "0", CultureInfo.InvariantCulture, out long priority))
        {
            throw ManagementException.Invalid("'priority' must be a whole number.");
        }

        var policy = new StandingPolicy(
            call.VirtualHost(), name, call.Required("pattern"), call.Field("apply-to")?.ToString() ?? "all", priority,
            call.Table("definition"));
        if (policy.Definition.IsEmpty) { throw ManagementException.Invalid("'definition' needs at least one key."); }
        call.HasCreated = !await ChangeAsync(call, batch => batch.SetPolicy(policy)).ConfigureAwait(false);
    }

    public static async ValueTask DeleteAsync(AdminCall call, string name)
    {
        if (await ChangeAsync(call, batch => batch.DeletePolicy(name)).ConfigureAwait(false)) { return; }
        throw ManagementException.NotFound(
            $"There is no standing policy '{name}'. To remove one that became arguments, import an empty definition.");
    }

    // Returns true if the policy existed.
    private static async ValueTask<bool> ChangeAsync(AdminCall call, Action<BatchWriter> write)
    {
        if (!call.Rights.IsRoot) { throw ManagementException.Denied("Only an administrator can change policies."); }
        call.Require(FeatureLevel.QueuePolicies);
        OpResult result = await call.RunAsync(call.VirtualHost(), batch =>
        {
            write(batch);
            batch.AwaitPolicies();
        }).ConfigureAwait(false);
        return result.Numbers is [1];
    }

    // NServiceBus does not start unless it can lift the default delivery limit of the queue in its policy's name. That
    // needs no standing policy, and so only the right to manage the queue.
    private static async ValueTask<bool> TrySetDeliveryLimitAsync(AdminCall call, string name)
    {
        string queueName = name.Split('.') is ["nsb", .. var words, "delivery-limit"] ? string.Join('.', words) : "";
        string? named = call.Text("pattern")?.TrimStart('^').TrimEnd('$').Replace("\\", "", StringComparison.Ordinal);
        if (queueName.Length == 0 || named != queueName
            || call.Table("definition").Fields() is not [("delivery-limit", var limit)])
        {
            return false;
        }

        QueueDefinition queue = (call with { Target = new(call.VirtualHost(), queueName) }).Queue();
        if (queue.Settings().Type != "quorum" || queue.Applied is not null) { return false; }
        FieldTable policy = queue.Policy.With("x-delivery-limit", limit);
        await call.RunAsync(
            queue.VirtualHost, batch => batch.DeclareQueue(queue.Name, queue.Traits, queue.Arguments, policy))
            .ConfigureAwait(false);
        call.HasCreated = queue.Policy["x-delivery-limit"] is null;
        return true;
    }
}
