using System.Text;
using Quorate.Bench.Signed;

namespace Quorate.DynamoDb.Verbs;

/// <summary>The requests of <c>quorate dynamodb bench</c>: PutItem, or a consistent GetItem.</summary>
internal sealed class ItemLoad(LoadPlan plan) : SignedLoad(plan)
{
    private const int KeysPerClient = 100;
    private const int MaxTableChecks = 600;

    protected override void CreateContainer(LoadConnection connection)
    {
        (int status, _, string error) = Send(connection, "CreateTable", """
            "BillingMode":"PAY_PER_REQUEST","KeySchema":[{"AttributeName":"id","KeyType":"HASH"}],
            "AttributeDefinitions":[{"AttributeName":"id","AttributeType":"S"}]
            """);
        if (status != 200 && !error.Contains("ResourceInUseException", StringComparison.Ordinal))
        {
            throw Refusal("CreateTable", status, error);
        }

        // A server may report a table as missing until it is active.
        for (int check = 0; check < MaxTableChecks; check++)
        {
            error = Send(connection, "GetItem", GetFields(0)).Error;
            if (!error.Contains("ResourceNotFoundException", StringComparison.Ordinal)) { return; }
            Thread.Sleep(100);
        }
    }

    protected override Action<long> PrepareClient(LoadConnection connection, int client)
    {
        long first = (long)client * KeysPerClient;
        string value = Random.Shared.GetHexString(Plan.Size);
        if (Plan.IsPut) { return Put; }
        for (int key = 0; key < KeysPerClient; key++) { Put(key); }
        return Get;

        // A server may skip a write that changes nothing, so each has its number.
        void Put(long number) => Succeed(connection, "PutItem", $$$"""
            "Item":{"id":{"S":"{{{KeyOf(number):D16}}}"},"n":{"N":"{{{number}}}"},"v":{"S":"{{{value}}}"}}
            """);

        void Get(long number)
        {
            long length = Succeed(connection, "GetItem", GetFields(KeyOf(number)));
            if (length <= Plan.Size + "{}".Length) { throw new IOException("GetItem did not return the item"); }
        }

        long KeyOf(long number) => first + (number % KeysPerClient);
    }

    private static string GetFields(long key) => $$$"""
        "ConsistentRead":true,"Key":{"id":{"S":"{{{key:D16}}}"}}
        """;

    private long Succeed(LoadConnection connection, string operation, string fields)
    {
        (int status, long length, string error) = Send(connection, operation, fields);
        return status == 200 ? length : throw Refusal(operation, status, error);
    }

    private (int Status, long Length, string Error) Send(LoadConnection connection, string operation, string fields)
    {
        byte[] body = Encoding.UTF8.GetBytes($$"""{"TableName":"{{Plan.Container}}",{{fields}}}""");
        return connection.Send("POST", "/", body, $"DynamoDB_20120810.{operation}");
    }
}
