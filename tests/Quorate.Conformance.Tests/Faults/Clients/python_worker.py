# A client of python3-etcd3 that does what it is told, one line at a time: "METHOD base64 of the request" on stdin, and on stdout
# "ok base64 of the response" or "error CODE text".
import base64
import sys

import etcd3
import etcd3.etcdrpc as rpc
import grpc

host, port, timeout = sys.argv[1], int(sys.argv[2]), float(sys.argv[3])
ca_file, user, password = sys.argv[4:] or (None, None, None)
messages = {
    'PutRequest': rpc.PutRequest,
    'RangeRequest': rpc.RangeRequest,
    'DeleteRangeRequest': rpc.DeleteRangeRequest,
    'TxnRequest': rpc.TxnRequest,
}
client = None
for line in sys.stdin:
    name, body = line.split()
    try:
        # The constructor logs in, which can fail like any call.
        client = client or etcd3.client(host, port, ca_cert=ca_file, timeout=timeout, user=user, password=password)
        call = getattr(client.kvstub, name.removesuffix('Request'))
        response = call(messages[name].FromString(base64.b64decode(body)), timeout, metadata=client.metadata)
        print('ok', base64.b64encode(response.SerializeToString()).decode(), flush=True)
    except grpc.RpcError as error:
        print('error', error.code().name, repr(error.details()), flush=True)
