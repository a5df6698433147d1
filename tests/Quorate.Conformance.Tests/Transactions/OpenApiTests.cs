using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Amazon.DynamoDBv2;
using Amazon.Runtime;
using Microsoft.OpenApi;
using Microsoft.OpenApi.Reader;
using Quorate.Kafka.Door.Client;
using Quorate.Rpc.Transactions;
using Xunit;

namespace Quorate.Conformance.Tests.Transactions;

/// <summary>Compares the served OpenAPI document with the real API. Single quotes stand for double quotes.</summary>
public sealed partial class OpenApiTests(MessageServer server) : IClassFixture<MessageServer>, IAsyncLifetime
{
    private const string Commit = "/v1/transactions";
    private const string Outcome = "/v1/transactions/outcome";
    private const string Receive = "/v1/messages/receive";
    private const string Reject = "/v1/messages/reject";
    private const string Leave = "/v1/messages/leave";
    private const string Login = "'user':'u','password':'p'"; // A keyspace without authentication ignores both.
    private const string Token = "'token':'t'";

    private readonly HttpClient _http = HttpConsumer.NewClient();
    private string _text = "";
    private OpenApiDocumentCheck _document = null!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        await server.Cluster.SettledAsync();
        foreach (string name in new[] { "kafka", "amqp", "dynamodb", "redis" })
        {
            await server.Cluster.LeaderOfAsync(name);
        }

        _text = await _http.GetStringAsync(new Uri(server.Endpoint, TransactionRoute.DocumentPath), Stop);
        _document = new(_text);
    }

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return default;
    }

    [Fact]
    public void The_document_is_valid_and_has_every_route_and_error_code()
    {
        ReadResult read = OpenApiDocument.Parse(_text, "json");
        Assert.Equal(OpenApiSpecVersion.OpenApi3_1, read.Diagnostic!.SpecificationVersion);
        Assert.Empty(read.Diagnostic.Errors);
        Assert.Equal(Sorted(TransactionRoute.Paths), Sorted(read.Document!.Paths.Keys));

        IEnumerable<string> codes =
            from file in Directory.EnumerateFiles(
                Path.Combine(Sources.Directory, "src"), "*.cs", SearchOption.AllDirectories)
            let source = File.ReadAllText(file)
            where source.Contains("TransactionError", StringComparison.Ordinal)
                || source.Contains("MessageException", StringComparison.Ordinal)
            from match in ErrorCode().Matches(source)
            select $"{match.Groups[1]} {match.Groups[2]}";
        Assert.Equal(Sorted(codes), Sorted(_document.Codes));
    }

    // The server lists what it knows when it refuses something unknown.
    [Theory]
    [InlineData("Transaction", Commit, "{'zz':1}")]
    [InlineData("OutcomeQuestion", Outcome, "{'zz':1}")]
    [InlineData("EtcdPart RedisPart KafkaPart DynamoDbPart QueuePart", Commit, "{'parts':[{'zz':1}]}")]
    [InlineData("TopicConsumer", Receive, "{'keyspace':'kafka','zz':1}")]
    [InlineData("TopicConsumer", Leave, "{'keyspace':'kafka','zz':1}")]
    [InlineData("QueueConsumer", Receive, "{'keyspace':'amqp','zz':1}")]
    [InlineData("Rejection", Reject, "{'keyspace':'amqp','zz':1}")]
    [InlineData("EtcdCondition", "default", "'if':[{'zz':1}]")]
    [InlineData("EtcdOperation", "default", "'then':[['zz']]")]
    [InlineData("RedisCondition", "redis", "'if':[{'zz':1}]")]
    [InlineData("KafkaCondition", "kafka", "'if':[{'zz':1}]")]
    [InlineData("KafkaOperation", "kafka", "'then':[['zz']]")]
    [InlineData("ProduceOptions", "kafka", "'then':[['produce','t','k','v',{'zz':1}]]")]
    [InlineData("DynamoDbOperation", "dynamodb", "'then':[['zz']]")]
    [InlineData(
        "DynamoDbCondition", "dynamodb", "'if':[{'TableName':'ttt','Key':{},'ConditionExpression':'x','zz':1}]")]
    [InlineData("QueueOperation", "amqp", "'then':[['zz']]")]
    [InlineData("PublishOptions", "amqp", "'then':[['publish','','q','v',{'zz':1}]]")]
    [InlineData("TopicOptions", "amqp", "'then':[['publishToTopic','t','v',{'zz':1}]]")]
    public async Task The_document_has_the_fields_and_operations_that_the_server_has(
        string schemas, string pathOrKeyspace, string json)
    {
        JsonNode answer = pathOrKeyspace[0] == '/'
            ? await SendAsync(400, pathOrKeyspace, json)
            : await SendAsync(400, Commit, Parts(Part(pathOrKeyspace, json)));
        string message = (string)answer["error"]!["message"]!;
        IEnumerable<string> known = message.Split(" are: ") is [_, var list]
            ? list.TrimEnd('.').Split(", ")
            : QuotedName().Matches(message).Select(static match => match.Groups[1].Value);
        foreach (string name in schemas.Split(' '))
        {
            JsonNode schema = _document.Schemas[name]!;
            IEnumerable<string> documented = (schema["anyOf"]?.AsArray().AsEnumerable() ?? [schema]).SelectMany(one =>
                one!["properties"]?.AsObject().Select(static field => field.Key)
                    ?? [(string)one["prefixItems"]![0]!["const"]!]);
            Assert.Equal(Sorted(known), Sorted(documented));
        }
    }

    [Fact]
    public async Task Real_exchanges_match_the_document_and_use_all_of_it()
    {
        await CreateAsync();
        await CommitAsync();
        await ConsumeAsync();
        await FailAsync();
        Assert.Equal("", string.Join('\n', _document.UnusedSchemas));

        // These need a member that fails or fills up at one moment.
        Assert.Equal(
            [
                $"{Commit} 503", $"{Outcome} 503", $"{Outcome} 507", $"{Receive} 503", $"{Receive} 507",
                $"{Reject} 503",
            ],
            _document.UnusedAnswers);
    }

    private static string[] Sorted(IEnumerable<string> names) => [.. names.Distinct().Order(StringComparer.Ordinal)];

    private static string Part(string keyspace, string fields) => $"{{'keyspace':'{keyspace}',{fields}}}";

    private static string Parts(params IEnumerable<string> parts) => $"{{'parts':[{string.Join(',', parts)}]}}";

    [GeneratedRegex("""\b([45]\d\d),\s+"([a-z]+(?:-[a-z]+)*)",""")]
    private static partial Regex ErrorCode();

    // It leaves out the operation that has the options, the fields within an operation, and sample values.
    [GeneratedRegex("""(?<!options of |,\{|":\[?|",)"(\w+)"(?!\w)""")]
    private static partial Regex QuotedName();

    private async Task CreateAsync()
    {
        using var kafka = new PatientKafkaClient(server.KafkaPort);
        await kafka.CreateTopicAsync("t", partitions: 1, [], Stop);
        const string Full = "'x-max-length':0,'x-overflow':'reject-publish'";
        MessageServer.Import(
            server.Cluster, "amqp",
            $"'queues':[{MessageServer.Queue("q")},{MessageServer.Queue("r")},"
            + $"{MessageServer.Queue("r.dead-letters", Full)}]");
        using Amazon.SQS.AmazonSQSClient sqs = Amqp.SqsCluster.Connect(server.QueuePort);
        await sqs.CreateQueueAsync("delayed", Stop);
        await sqs.CreateQueueAsync(
            new Amazon.SQS.Model.CreateQueueRequest("f.fifo") { Attributes = new() { ["FifoQueue"] = "true" } }, Stop);
        await SnsForms.SendAsync(
            server.QueuePort,
            ["Action=CreateTopic&Name=t.fifo&Attributes.entry.1.key=FifoTopic&Attributes.entry.1.value=true"]);
        using var tables = new AmazonDynamoDBClient(
            new BasicAWSCredentials(SignedCluster.KeyId, SignedCluster.Secret),
            new AmazonDynamoDBConfig { ServiceURL = $"http://127.0.0.1:{server.DynamoDbPort}" });
        await tables.CreateTableAsync(
            "ttt", [new("id", KeyType.HASH)], [new("id", ScalarAttributeType.S)], new(1, 1), Stop);
    }

    private async Task CommitAsync()
    {
        const string Names = "'ExpressionAttributeNames':{'#n':'n'},'ExpressionAttributeValues':{':n':{'N':'1'}}";
        string first = """
            {'parts':[{'keyspace':'default',LOGIN,
              'if':[{'key':1,'modRevision':0},{'key':'k','createRevision':'0'},{'key':'k','version':0},
                {'key':{'base64':'/w=='},'lease':0}],
              'then':[['put','k',{'any':['json',true]}],['put','b',{'base64':'/w=='},{'lease':0}],['put','d',1]]},
            {'keyspace':'redis','user':'default','password':'','if':[{'read':['GET','k'],'equals':null}],
              'then':[['SET','k',[1]],['INCR','n'],['MGET','no'],['GET','no']]},
            {'keyspace':'kafka',LOGIN,'if':[{'group':'other','topic':'t','partition':0,'offset':null}],
              'then':[['produce','t',null,null,{'partition':0,'headers':{'a':'1','b':null}}],
                ['produce','t','k',false,{'partitioner':'crc32'}],['commit','other','t',0,1],['offset','other','t',0],
                ['attempt','other','t',0]]},
            {'keyspace':'dynamodb',LOGIN,
              'if':[{'TableName':'ttt','Key':{'id':{'S':'c'}},'ConditionExpression':'#n <> :n',NAMES}],
              'then':[['put',{'TableName':'ttt','Item':{'id':{'S':'p'}}}],
                ['delete',{'TableName':'ttt','Key':{'id':{'S':'d'}}}],
                ['update',{'TableName':'ttt','Key':{'id':{'S':'u'}},'UpdateExpression':'SET #n = :n',NAMES}]]},
            {'keyspace':'amqp',LOGIN,'if':[],
              'then':[['publish','','q','a',{'vhost':'/','mandatory':true,'priority':1,'headers':{'n':1},
                  'contentType':'text/plain','contentEncoding':'utf-8','messageId':'m','type':'t','correlationId':'c',
                  'replyTo':'q','expiration':3600000}],
                ['publish','','q','b'],['publish','','r','c'],['publish','','delayed','d',{'delaySeconds':1}],
                ['publishToTopic','t.fifo','m',{'subject':'s','attributes':{'n':1},'group':'g','deduplicationId':'m'}],
                ['publish','','f.fifo','e',{'group':'g','deduplicationId':'e'}]]}]}
            """.Replace("LOGIN", Login, StringComparison.Ordinal).Replace("NAMES", Names, StringComparison.Ordinal);
        await SendAsync(200, Commit, first);

        const string Key = "'TableName':'ttt','Key':{'id':{'S':'p'}}";
        string second = "{'id':'a','waitForRevisions':true," + Parts(
            Part("default", $"{Token},'if':[{{'key':'d','value':1}}],'then':[['get','b'],['delete','d']]"),
            Part("redis", $"{Token},'then':[['GET','k']]"), Part("kafka", $"{Token},'then':[['offset','g','t',0]]"),
            Part("dynamodb", $"{Token},'if':[{{{Key},'Item':{{'id':{{'S':'p'}}}}}}],'then':[['get',{{{Key}}}]]"),
            Part("amqp", $"{Token},'then':[['publish','','none','x',{{'mandatory':false}}]]"))[1..];
        await SendAsync(200, Commit, second);
        await SendAsync(200, Commit, second);
        await SendAsync(422, Commit, second.Replace("'x'", "'y'", StringComparison.Ordinal));

        string hash = Convert.ToHexString(System.Security.Cryptography.SHA256.HashData("[1]"u8));
        string keyed = "{'idempotencyKey':'k','epoch':1,"
            + Parts(Part("redis", $"'if':[{{'read':['GET','k'],'sha256':'{hash}'}}]"))[1..];
        await SendAsync(422, Commit, keyed);
        await SendAsync(200, Outcome, "{'idempotencyKey':'k','ageMs':0}");
        await SendAsync(409, Commit, keyed.Replace("'GET','k'", "'GET','n'", StringComparison.Ordinal));
        await SendAsync(200, Commit, keyed);
        await SendAsync(422, Outcome, "{'idempotencyKey':'other'}");
        await SendAsync(400, Commit, Parts(Part("kafka", "'then':[['produce','none','k','v']]")));

        await SendAsync(200, Commit, Parts(Part("default", $"'then':[['put','large','{new string('v', 70_000)}']]")));
        string large = "{'id':'b'," + Parts(Part("default", "'then':[['get','large'],['put','x',1]]"))[1..];
        string untrue =
            "{'id':'c'," + Parts(Part("default", "'if':[{'key':'k','version':0}],'then':[['put','x',2]]"))[1..];
        for (int i = 0; i < 2; i++)
        {
            await SendAsync(200, Commit, large);
            await SendAsync(409, Commit, untrue);
        }
    }

    private async Task ConsumeAsync()
    {
        const string Poll = "'consumer':'c','cursor':null,'max':2,'waitMs':20000";
        (string Keyspace, string Source)[] consumers =
        [
            ("kafka", "'topic':'t','group':'g','sessionMs':45000"),
            ("amqp", "'queue':'q','vhost':'/','visibilitySeconds':3600"),
        ];
        foreach ((string keyspace, string source) in consumers)
        {
            JsonNode messages =
                (await SendAsync(200, Receive, Part(keyspace, $"{source},{Poll},{Login}")))["messages"]!;
            string rejection = $"'receipt':'{messages[0]!["receipt"]}','reason':'poison'";
            await SendAsync(200, Reject, Part(keyspace, $"{rejection},{(keyspace == "kafka" ? Login : Token)}"));
            await SendAsync(409, Reject, Part(keyspace, rejection));
            string acknowledgement = Parts(Part(keyspace, messages[1]!["acknowledge"]!.ToJsonString()[1..^1]));
            await SendAsync(200, Commit, acknowledgement);
            await SendAsync(409, Commit, acknowledgement);
            await SendAsync(200, Leave, Part(keyspace, $"{source},{Poll},{Token}"));
        }

        JsonNode stuck = (await SendAsync(200, Receive, Part("amqp", "'queue':'r'")))["messages"]![0]!;
        await SendAsync(507, Reject, Part("amqp", $"'receipt':'{stuck["receipt"]}'"));
        await SendAsync(507, Commit, Parts(Part("amqp", "'then':[['publish','','r.dead-letters','x']]")));
    }

    private async Task FailAsync()
    {
        server.Cluster.Run("keyspace create one --max-connections 1");
        server.Cluster.Run("keyspace create team --kind kafka");
        foreach (string step in new[] { "user add root:r", "user grant-role root root", "auth enable" })
        {
            server.Cluster.Run($"{step} --keyspace team");
        }

        // Another client takes the only connection.
        string read = Parts(Part("one", "'then':[['get','k']]"));
        Assert.Equal(200, (await TransactionHttp.PostAsync(server.Endpoint, read)).Status);
        foreach (string path in new[] { Commit, Receive, Reject, Leave })
        {
            await SendAsync(400, path, "{");
            await SendAsync(401, path, For("team"));
            await SendAsync(403, path, For("kafka"), request => request.RequestUri = At($"/keyspaces/default{path}"));
            await SendAsync(403, path, For("kafka"), static request => request.Headers.Add("Origin", "http://other"));
            await SendAsync(404, path, For("none"));
            await SendAsync(405, path, "", static request => request.Method = HttpMethod.Put);
            await SendAsync(413, path, $"[{string.Join(',', Enumerable.Repeat("100", 100_001))}]");
            await SendAsync(421, path, For("kafka"), static request => request.Headers.Host = "other");
            await SendAsync(429, path, For("one"));

            string For(string keyspace) =>
                path == Commit ? Parts(Part(keyspace, "'then':[['offset','g','t',0]]")) : Part(keyspace, "'max':1");
        }

        const string Question = "{'idempotencyKey':'k'}";
        await SendAsync(400, Outcome, "{");
        await SendAsync(401, Outcome, Question, request => request.RequestUri = At($"/keyspaces/team{Outcome}"));
        await SendAsync(403, Outcome, Question, static request => request.Headers.Add("Origin", "http://other"));
        await SendAsync(404, Outcome, Question, request => request.RequestUri = At($"/keyspaces/none{Outcome}"));
        await SendAsync(405, Outcome, "", static request => request.Method = HttpMethod.Put);
        await SendAsync(413, Outcome, $"[{string.Join(',', Enumerable.Repeat("100", 100_001))}]");
        await SendAsync(421, Outcome, Question, static request => request.Headers.Host = "other");
        await SendAsync(429, Outcome, Question, request => request.RequestUri = At($"/keyspaces/one{Outcome}"));

        await SendAsync(200, TransactionRoute.DocumentPath, "", static request => request.Method = HttpMethod.Get);
        await SendAsync(405, TransactionRoute.DocumentPath, "");
        await SendAsync(421, TransactionRoute.DocumentPath, "", static request => request.Headers.Host = "other");
    }

    private Uri At(string path) => new(server.Endpoint, path);

    // Only an accepted request counts as a use of the document's fields.
    private async Task<JsonNode> SendAsync(
        int status, string path, string body, Action<HttpRequestMessage>? change = null)
    {
        body = body.Replace('\'', '"');
        (int Status, string? Type, string Text) answer = (0, null, "");
        await Eventually.TrueAsync(
            async () =>
            {
                using var request = new HttpRequestMessage(HttpMethod.Post, At(path));
                request.Content = new StringContent(body);
                change?.Invoke(request);
                using HttpResponseMessage response = await _http.SendAsync(request, Stop);
                answer = (
                    (int)response.StatusCode, response.Content.Headers.ContentType?.MediaType,
                    await response.Content.ReadAsStringAsync(Stop));
                return answer.Status != 429 || status == 429;
            },
            "an answer other than 429");
        Assert.True(answer.Status == status, $"{path} answered {answer.Status}, not {status}: {answer.Text}");
        if (status == 200 && body.Length > 0) { _document.CheckRequest(path, body); }
        _document.CheckAnswer(path, status, answer.Type, answer.Text);
        return answer.Type == "application/json" ? JsonNode.Parse(answer.Text)! : JsonValue.Create(answer.Text);
    }
}
