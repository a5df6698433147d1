using Quorate.Checking.Checkers;
using Quorate.Simulation;
using static Quorate.DynamoDb.Simulation.SimJson;

namespace Quorate.DynamoDb.Simulation;

/// <summary>
/// Each client creates and deletes a table of its own again and again, and sends every call to any member. A new table
/// must be empty and keep its writes, and a deleted one must refuse them.
/// </summary>
internal sealed record TableLifeWorkload : TableWorkload
{
    private readonly Dictionary<SimTableClient, Life> _lives = [];
    private int _names;

    private enum Step
    {
        Create,
        AwaitActive,
        ReadEmpty,
        Write,
        ReadWritten,
        Delete,
        AwaitGone,
        WriteLate,
    }

    public override string Name => "table-lives";

    protected override void Act(SimTableClient client, Action done)
    {
        Life life = _lives.GetValueOrDefault(client) ?? new($"life-{++_names}", Step.Create, Generation: 1);
        string table = $"'TableName':'{life.Table}'";
        (string call, string request) = life.Next switch
        {
            Step.Create => ("CreateTable", Map([table, OnDemand, .. Definition])),
            Step.AwaitActive or Step.AwaitGone => ("DescribeTable", Map(table)),
            Step.ReadEmpty or Step.ReadWritten => ("GetItem", Map(table, Consistent, Nested("Key", S("p", "k")))),
            Step.Delete => ("DeleteTable", Map(table)),
            _ => ("PutItem", Map(table, Nested("Item", S("p", "k"), N("v", life.Generation)))),
        };
        HistoryOperation? operation = life.Next switch
        {
            Step.Write => Invoke("write", life.Register, life.Generation),
            Step.ReadEmpty or Step.ReadWritten => Invoke("read", life.Register),
            _ => null,
        };
        client.Close();
        Call(client, call, request, life.Next >= Step.AwaitGone ? [NotFound] : [], answer =>
        {
            if (operation is not null)
            {
                History.Complete(operation, answer.Outcome, Cluster.Now, NumberIn(answer.Json["Item"]?["v"]));
            }

            // A change with an unknown outcome could strike any later table of this name.
            if (answer.IsUnknown && call is not ("GetItem" or "DescribeTable")) { _lives.Remove(client); }
            else { _lives[client] = answer.IsFailure ? life : Advance(life, answer); }
            done();
        });
    }

    private Life Advance(Life life, SimAnswer answer)
    {
        switch (life.Next)
        {
            case Step.AwaitActive when (string?)answer.Json["Table"]!["TableStatus"] != "ACTIVE":
            case Step.AwaitGone when answer.IsSuccess:
                return life;
            case Step.WriteLate:
                Cluster.Demand(!answer.IsSuccess, SimCheck.Answers, $"the deleted table {life.Table} took a write");
                return new(life.Table, Step.Create, life.Generation + 1);
            default:
                return life with { Next = life.Next + 1 };
        }
    }

    private sealed record Life(string Table, Step Next, int Generation)
    {
        public string Register => $"{Table}.{Generation}";
    }
}
