using Quorate.Amqp.Machine;

namespace Quorate.Amqp.Door.Management;

/// <summary>Applies the one policy that needs no standing rule, and refuses all others.</summary>
/// <remarks>
/// NServiceBus does not start unless it can lift the default delivery limit of its queue. Its policy is meant for the
/// queue in the policy's name, and every endpoint checks its queue at each start.
/// </remarks>
internal static class PolicyCalls
{
    public static ManagementException Refusal() => ManagementException.Invalid(
        "Quorate has no policies that apply to later queues, so nothing was changed. Declare the queues with "
        + "arguments, or add the policy to the output of 'quorate queue export' and run 'quorate queue import'.");

    public static async ValueTask PutAsync(AdminCall call, string name)
    {
        string queueName = name.Split('.') is ["nsb", .. var words, "delivery-limit"] ? string.Join('.', words) : "";
        string? named = call.Text("pattern")?.TrimStart('^').TrimEnd('$').Replace("\\", "", StringComparison.Ordinal);
        if (queueName.Length == 0 || named != queueName
            || call.Table("definition").Fields() is not [("delivery-limit", var limit)])
        {
            throw Refusal();
        }

        QueueDefinition queue = (call with { Target = new(call.VirtualHost(), queueName) }).Queue();
        if (queue.Settings().Type != "quorum") { throw Refusal(); }
        FieldTable policy = queue.Policy.With("x-delivery-limit", limit);
        await call.RunAsync(
            queue.VirtualHost, batch => batch.DeclareQueue(queue.Name, queue.Traits, queue.Arguments, policy))
            .ConfigureAwait(false);
        call.HasCreated = queue.Policy["x-delivery-limit"] is null;
    }
}
