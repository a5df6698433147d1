using System.Buffers.Binary;
using System.Buffers.Text;
using System.Collections.Immutable;
using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Node.Logging;

namespace Quorate.Amqp.Door.Connections;

/// <summary>Translates the methods of the classes <c>exchange</c> and <c>queue</c> into operations.</summary>
internal static class TopologyMethods
{
    /// <summary>Serves a method. It is the last resort, so it also refuses those that no class knows.</summary>
    public static void Serve(Session session, Channel channel, Method method, ref FieldReader fields)
    {
        if (method is < Method.ExchangeDeclare or > Method.QueueUnbind || !Methods.Names.ContainsKey(method))
        {
            throw new ProtocolException(ErrorCode.CommandInvalid, $"unexpected method {Methods.NameOf(method)}");
        }

        fields.U16(); // The ticket is no longer used.
        string name = fields.Text();
        ImmutableArray<LogField> binding = [];
        BatchWriter Add(int noWait, StepTraits more = default) => session.Batches.Add(
            new(method, channel, noWait != 0 ? more | StepTraits.NoWait : more)
            {
                Names = [new(method < Method.QueueDeclare ? "exchange" : "queue", name), .. binding],
            });
        switch (method)
        {
            case Method.ExchangeDeclare:
                (string type, int bits, FieldTable arguments) = (fields.Text(), fields.U8(), fields.Table());
                Traits traits = TraitOf(bits & 2, Traits.Durable) | TraitOf(bits & 4, Traits.AutoDelete)
                    | TraitOf(bits & 8, Traits.Internal);
                if ((bits & 1) != 0) { Add(bits & 16, StepTraits.Passive).CheckExchange(name); }
                else { Add(bits & 16).DeclareExchange(name, type, traits, arguments); }
                break;
            case Method.ExchangeDelete:
                bits = fields.U8();
                Add(bits & 2).DeleteExchange(name, ifUnused: (bits & 1) != 0);
                break;
            case Method.QueueDeclare:
                DeclareQueue(session, channel, name, fields.U8(), fields.Table());
                break;
            case Method.QueuePurge:
                (name, bits) = (channel.QueueOf(name), fields.U8());
                Add(bits & 1).Purge(name);
                break;
            case Method.QueueDelete:
                (name, bits) = (channel.QueueOf(name), fields.U8());
                Add(bits & 4).DeleteQueue(name, ifUnused: (bits & 1) != 0, ifEmpty: (bits & 2) != 0);
                break;
            default:
                (string source, string key) = (fields.Text(), fields.Text());
                (bits, arguments) = (method == Method.QueueUnbind ? 0 : fields.U8(), fields.Table());
                bool isToExchange = method is Method.ExchangeBind or Method.ExchangeUnbind;
                if (!isToExchange && name.Length == 0)
                {
                    name = channel.QueueOf(name);
                    key = key.Length == 0 ? name : key;
                }

                binding = [new("source", source), new("routing_key", key)];
                if (method is Method.QueueBind or Method.ExchangeBind)
                {
                    Add(bits & 1).Bind(source, name, key, arguments, isToExchange);
                }
                else { Add(bits & 1).Unbind(source, name, key, arguments, isToExchange); }
                break;
        }
    }

    /// <summary>Returns a name that nobody can guess.</summary>
    public static string NewName(Session session, string prefix)
    {
        Span<byte> bytes = stackalloc byte[16];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, session.Client.Keyspace.Scheduler.NextRandom());
        BinaryPrimitives.WriteUInt64BigEndian(bytes[8..], session.Client.Keyspace.Scheduler.NextRandom());
        return prefix + Base64Url.EncodeToString(bytes);
    }

    private static Traits TraitOf(int bit, Traits trait) => bit == 0 ? Traits.None : trait;

    private static void DeclareQueue(Session session, Channel channel, string name, int bits, FieldTable arguments)
    {
        var step = Step.Of(Method.QueueDeclare, channel, noWait: (bits & 16) != 0);
        name = name.Replace("\r", "", StringComparison.Ordinal).Replace("\n", "", StringComparison.Ordinal);
        if (name == Publishing.ReplyTo || name.StartsWith(QueueQueries.ReplyPrefix, StringComparison.Ordinal))
        {
            // A server asks in this way whether the client of a request still waits for the reply.
            using IReadView? view = name == Publishing.ReplyTo ? null : session.Lease.Read();
            if (view is not null && QueueQueries.Queue(view, session.Client.VirtualHost, name) is null)
            {
                throw new ProtocolException(
                    ErrorCode.NotFound, $"no queue '{name}' in vhost '{session.Client.VirtualHost}'");
            }

            session.Batches.AddLocal(step with { State = name });
            return;
        }

        Traits traits = TraitOf(bits & 2, Traits.Durable) | TraitOf(bits & 4, Traits.Exclusive)
            | TraitOf(bits & 8, Traits.AutoDelete) | (name.Length == 0 ? Traits.ServerNamed : Traits.None);
        bool isPassive = (bits & 1) != 0;
        if (name.Length == 0) { name = isPassive ? channel.LastQueue ?? "" : NewName(session, "amq.gen-"); }
        channel.LastQueue = name;
        if (isPassive) { step = step with { Traits = step.Traits | StepTraits.Passive }; }
        BatchWriter batch = session.Batches.Add(step with { State = name, Names = [new("queue", name)] });
        if (isPassive) { batch.CheckQueue(name); }
        else { batch.DeclareQueue(name, traits, arguments); }
    }
}
