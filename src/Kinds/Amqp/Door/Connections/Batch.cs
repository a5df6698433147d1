using System.Runtime.InteropServices;
using Quorate.Amqp.Machine;
using Quorate.Doors.Metrics;
using Quorate.Node;

namespace Quorate.Amqp.Door.Connections;

/// <summary>Requests in their order: the operations for the machine, and the steps that answer them.</summary>
internal sealed class Batch
{
    private readonly List<Step> _steps = [];
    private readonly List<long> _settled = []; // Neighboring settlements of one sort become one operation.
    private (Step Step, Settlement How) _settling;

    /// <param name="connection">The connection's id.</param>
    public Batch(long connection) => Writer = new(connection, Buffers.Command);

    /// <summary>The command and its reply.</summary>
    public ProposalBuffers Buffers { get; } = new();

    /// <summary>Writes the command.</summary>
    public BatchWriter Writer { get; }

    /// <summary>The number of requests, where each settled message counts as one.</summary>
    public int Weight { get; private set; }

    /// <summary>True if it has no request.</summary>
    public bool IsEmpty => Weight == 0;

    /// <summary>The size of its operations.</summary>
    public int Bytes => IsEmpty ? 0 : Writer.Length;

    /// <summary>When its first request arrived, for metrics.</summary>
    public long Begun { get; private set; }

    /// <summary>The steps. They are valid until the batch changes.</summary>
    public ReadOnlySpan<Step> Steps
    {
        get
        {
            Seal();
            return CollectionsMarshal.AsSpan(_steps);
        }
    }

    /// <summary>Adds a step, and returns the writer to which the caller adds its one operation.</summary>
    public BatchWriter Add(in Step step)
    {
        Seal();
        Weigh(1);
        return Begin(step);
    }

    /// <summary>Adds a step without an operation.</summary>
    public void AddLocal(in Step step)
    {
        Seal();
        Weigh(1);
        _steps.Add(step with { Operation = -1 });
    }

    /// <summary>Adds the settlement of one message.</summary>
    public void Settle(in Step step, Settlement how, long delivery)
    {
        Step open = _settling.Step;
        if ((open.Channel, open.Method, open.Traits, _settling.How) != (step.Channel, step.Method, step.Traits, how))
        {
            Seal();
            _settling = (step, how);
        }

        Weigh(1);
        _settled.Add(delivery);
    }

    /// <summary>Adds a step of another batch, with its operation.</summary>
    public void Copy(Batch source, in Step step)
    {
        Seal();
        Weigh(step.Has(StepTraits.Passes) ? Math.Max(1, (int)step.Number) : 1);
        _steps.Add(step with { Operation = step.Operation < 0 ? -1 : Writer.Count });
        if (step.Operation >= 0) { Writer.Copy(source.Writer, step.Operation); }
    }

    /// <summary>Returns the message of a publish. It is valid until the batch changes.</summary>
    public Message MessageOf(scoped in Step step)
    {
        _ = Message.TryParse(Writer.ArgumentsOf(step.Operation), out Message message);
        return message;
    }

    /// <summary>Removes all requests, and keeps the buffers.</summary>
    public void Clear()
    {
        _steps.Clear();
        _settled.Clear();
        Writer.Clear();
        Weight = 0;
    }

    /// <summary>Writes its state for another member, or reads it.</summary>
    public void Carry(Handover state, Session session)
    {
        Seal();
        (Weight, Begun) = (state.Carry(Weight), CallMeter.Begin());
        state.Carry(_steps, step => state.Carry(step, session));
        for (int i = 0, count = state.Carry(Writer.Count); i < count; i++)
        {
            if (state.IsArriving) { Writer.Copy(state.Carry(ReadOnlySpan<byte>.Empty)); }
            else { state.Carry(Writer.OperationAt(i)); }
        }
    }

    private void Weigh(int requests)
    {
        if (IsEmpty) { Begun = CallMeter.Begin(); }
        Weight += requests;
    }

    private BatchWriter Begin(in Step step)
    {
        _steps.Add(step with { Operation = Writer.Count });
        Writer.Channel = step.Channel?.Id ?? 0;
        return Writer;
    }

    private void Seal()
    {
        if (_settled.Count == 0) { return; }
        Begin(_settling.Step with { Number = _settled.Count })
            .Settle(_settling.How, CollectionsMarshal.AsSpan(_settled));
        _settled.Clear();
    }
}
